//! Finds the PostgreSQL schema with the receiver's tables, and the privilege needed to migrate it.

use crate::store::database::driver::Transaction;

/// Makes the first schema in the search path that contains the receiver's tables the transaction's current schema.
///
/// Queries look through the whole path, but migrations see only the current schema, and would create all tables again.
pub(crate) async fn select_schema(transaction: &mut Transaction) -> sqlx::Result<()> {
    // Depending on its version, a database has `receipt`, `telemetry_report` or both.
    let select = "SELECT set_config('search_path', quote_ident(name), TRUE) FROM (
        SELECT name FROM UNNEST(current_schemas(FALSE)) WITH ORDINALITY AS path (name, place)
        WHERE 3 <= (SELECT COUNT(*) FROM pg_tables WHERE schemaname = path.name
            AND tablename IN ('_sqlx_migrations', 'setting', 'receipt', 'telemetry_report'))
        ORDER BY place LIMIT 1
    ) AS own";
    transaction.execute(select, []).await.map(drop)
}

/// Returns the `GRANT` that would let this role migrate. Existing tables can be altered only by their owner.
pub(crate) async fn migration_grant(transaction: &mut Transaction) -> sqlx::Result<Option<String>> {
    let query = "SELECT COALESCE(
        (SELECT format('GRANT %I TO %I', tableowner, current_user) FROM pg_tables
            WHERE schemaname = current_schema() AND tablename = 'setting' AND NOT pg_has_role(tableowner, 'USAGE')),
        format('GRANT CREATE ON SCHEMA %I TO %I', current_schema(), current_user)
    ) WHERE current_schema() IS NOT NULL";
    Ok(transaction.fetch_column(query, []).await?.pop())
}
