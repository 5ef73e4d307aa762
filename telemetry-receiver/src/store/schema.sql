-- All tables of the receiver, for readers. The files in `migrations` create them, and a test compares both.
--
-- PostgreSQL has BYTEA for BLOB, and no WITHOUT ROWID. Days count from 1970-01-01 in UTC. Hashes use the receiver's key.

-- `database/settings.rs` lists the names, and describes their values.
CREATE TABLE setting (
    name TEXT PRIMARY KEY,
    value TEXT NOT NULL
);

-- One row for each report, kept for --retention. Of earlier reports of a node on the same day, only fields that add up are left.
CREATE TABLE telemetry_report (
    -- Grows with each report.
    number INTEGER PRIMARY KEY,
    -- The hash of its key, so that duplicates are detected.
    key TEXT NOT NULL UNIQUE,
    -- The hash of the whole report.
    content TEXT NOT NULL,
    day BIGINT NOT NULL,
    -- In seconds since 1970.
    received BIGINT NOT NULL,
    -- The hash of a persistent identifier, or empty.
    installation TEXT NOT NULL,
    -- The hash of what connects the nodes of an installation on one day, such as their leader, or empty.
    cluster TEXT NOT NULL,
    -- Empty if the report was erased, and only its key is left.
    node TEXT NOT NULL,
    release TEXT NOT NULL,
    -- Whether it had fields that were not stored.
    has_dropped BIGINT NOT NULL,
    -- An object from path to value.
    fields TEXT NOT NULL
);
CREATE INDEX telemetry_report_day ON telemetry_report (day, number);

-- The number of each persistent identifier, which sets use. No number is used twice. Erased nodes have rows, too.
CREATE TABLE telemetry_installation (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    hash TEXT NOT NULL UNIQUE,
    -- No import brings back reports up to this day.
    erased BIGINT
);

-- The days that have sets. `tables/days/day_states.rs` explains their stages.
CREATE TABLE telemetry_day (
    day BIGINT PRIMARY KEY,
    -- The number of the newest report that was rolled up, negated while the day is in progress. NULL if the day is dirty.
    counted BIGINT,
    -- --retention begins on this day. NULL if the day is closed: its counts no longer change.
    kept BIGINT
);

-- Which installations have a value, as a compressed bitmap of their numbers. Kept for a week longer than the reports.
CREATE TABLE telemetry_set (
    day BIGINT NOT NULL,
    -- A path, or one of the built-in or special fields in `sets/mod.rs`. With `.+` before it, see `tables/history/deltas.rs`.
    -- With `.increase.` before it, see `tables/days/field_names.rs`.
    field TEXT NOT NULL,
    value TEXT NOT NULL,
    installations BLOB NOT NULL,
    PRIMARY KEY (day, field, value)
);

-- How many installations reported a value on a day, and how many are active with it. Kept for ever. NULL is unknown.
CREATE TABLE telemetry_count (
    day BIGINT NOT NULL,
    -- As in `telemetry_set`. With `.total.` before it, see `rollup/field_totals.rs`.
    field TEXT NOT NULL,
    value TEXT NOT NULL,
    release TEXT NOT NULL,
    -- The installations that reported on the day.
    installations BIGINT,
    -- Those among them for which it was the first report.
    first_time BIGINT,
    -- The installations that are active on the day. See `rollup/pass.rs`.
    active BIGINT,
    nodes BIGINT,
    -- The sum of the nodes' numbers. In `.all`, the number of reports.
    sum DOUBLE PRECISION,
    PRIMARY KEY (day, field, value, release)
) WITHOUT ROWID;

-- For analysts: the fields of each report.
CREATE VIEW usage AS SELECT
    date(day * 86400, 'unixepoch') AS day,
    COALESCE(NULLIF(installation, ''), NULLIF(cluster, ''), node) AS installation,
    COALESCE(json(fields) ->> 'version', release) AS version,
    json(fields) AS fields
FROM telemetry_report WHERE fields <> '{}';
