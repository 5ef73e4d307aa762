//! Locates the PostgreSQL schema that contains the receiver's tables, and suggests fixes for missing privileges.

use crate::store::database::driver::{Access, Transaction};
use crate::store::database::statement::read_by_name;

/// Selects the [`Schema`]. Depending on its version, a database contains `receipt`, `telemetry_report` or both.
const FIND: &str = "SELECT quote_ident(name) AS name, has_tables, quote_ident(current_schema()) AS first_in_path,
        quote_ident(current_user) AS role, format('%I IN DATABASE %I', session_user, current_database()) AS login,
        (SELECT quote_ident(tableowner) FROM pg_tables WHERE schemaname = name AND tablename = 'setting'
            AND has_tables AND NOT pg_has_role(tableowner, 'USAGE')) AS other_owner,
        EXISTS (SELECT 1 FROM pg_class WHERE relnamespace = quote_ident(name)::regnamespace AND relname = 'setting'
            AND has_table_privilege(oid, 'INSERT')) AS can_write
    FROM UNNEST(current_schemas(FALSE)) WITH ORDINALITY AS path (name, place),
        LATERAL (SELECT COUNT(*) >= 3 AS has_tables FROM pg_tables WHERE schemaname = name
            AND tablename IN ('_sqlx_migrations', 'setting', 'receipt', 'telemetry_report')) AS tables
    ORDER BY has_tables DESC, place LIMIT 1";

/// The first schema in the search path that contains the receiver's tables, or else the one in which they will be
/// created. All names are quoted SQL identifiers.
pub(crate) struct Schema {
    pub(crate) name: String,
    has_tables: bool,
    first_in_path: String,
    role: String,
    /// The session's `role IN DATABASE name` clause, for use in `ALTER ROLE`.
    login: String,
    /// The owner of the tables, or `None` if the current role already has the owner's privileges.
    other_owner: Option<String>,
    /// Whether the role may write to the existing tables.
    can_write: bool,
}

read_by_name!(Schema { name, has_tables, first_in_path, role, login, other_owner, can_write });

impl Schema {
    /// Finds the schema, and makes it the transaction's current one. `None` for SQLite, or if the search path is empty.
    ///
    /// Queries search the whole path, but migrations see only the current schema and would recreate every table.
    pub(crate) async fn select(transaction: &mut Transaction) -> sqlx::Result<Option<Self>> {
        let Transaction::Postgres(_) = transaction else { return Ok(None) };
        let Some(schema) = transaction.fetch::<Self>(FIND, []).await?.pop() else { return Ok(None) };

        let Self { name, first_in_path, .. } = &schema;
        if name != first_in_path {
            tracing::info!("Found the tables in schema {name}, although {first_in_path} is first in the search path");
        }
        transaction.execute("SELECT set_config('search_path', $1, TRUE)", [name.into()]).await?;
        Ok(Some(schema))
    }

    /// Suggests a fix for a role that can't access the tables, allowing for the case that they are another receiver's.
    pub(crate) fn access_fix(&self, access: Access) -> Option<String> {
        let Self { name, first_in_path, login, .. } = self;
        if !self.has_tables {
            return None;
        }

        let grant = format!("as an administrator, run `{}`", self.grant(access));
        if name == first_in_path {
            return Some(grant);
        }
        let separate = format!("ALTER ROLE {login} SET search_path = {first_in_path}");
        Some(format!("{grant} to use the tables in {name}, or `{separate}` to get separate tables"))
    }

    /// Suggests a fix for a role that can't run migrations. Only the owner can alter existing tables, but we don't
    /// suggest granting membership in the owner's role, because it may be a superuser.
    pub(crate) fn migration_fix(&self) -> String {
        let Self { name, role, .. } = self;
        let Some(owner) = &self.other_owner else {
            return format!("run `GRANT CREATE ON SCHEMA {name} TO {role}` as an administrator");
        };

        // With its own search path, the owner might not find the tables, and would create new ones.
        let search_path = name.replace(' ', "\\ ");
        let verify = format!("PGOPTIONS='--search_path={search_path}' telemetry-receiver verify");
        let grant = self.grant(if self.can_write { Access::Write } else { Access::Read });
        format!(
            "run `{verify}` once as their owner, {owner}, with that role's URL in --database and the \
            receiver's --key-file, and then `{grant}`"
        )
    }

    fn grant(&self, access: Access) -> String {
        let privileges = if access == Access::Read { "SELECT" } else { "SELECT, INSERT, UPDATE, DELETE" };
        format!("GRANT {privileges} ON ALL TABLES IN SCHEMA {} TO {}", self.name, self.role)
    }
}
