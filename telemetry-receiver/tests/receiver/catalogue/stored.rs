//! The database stores its catalogue. `src/catalogue_sync/mod.rs` has the rules.

use std::fs;

use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::catalogues::{fields, forget_catalogue_and_types, reload, serve, serve_beside};
use crate::fixtures::{date, send_until};
use crate::support::{TestReceiver, assert_contains, exported, query_file};

fn report() -> Value {
    json!({ "id": "a", "jobs": 5, "site": "Aberg", "environment": { "os": "Debian" } })
}

/// Returns the fields that a receiver lists as dropped from a report.
fn dropped(receiver: &TestReceiver, report: &Value) -> Vec<Value> {
    let response = receiver.post(&[], report).json();
    response["dropped"].as_array().unwrap().iter().map(|dropped| dropped["field"].clone()).collect()
}

fn stored(receiver: &TestReceiver) -> String {
    receiver.succeed(&["catalogue", "--stored"])
}

fn stored_fields(receiver: &TestReceiver) -> Vec<Value> {
    receiver.export(&[]).into_iter().map(|mut line| line["fields"].take()).collect()
}

#[test]
fn import_and_receiver_without_files_use_the_stored_catalogue_and_say_so() {
    let first = serve(&fields(&[("site", "ignored"), ("environment.os", "ignored")]));

    let summary = first.import(&[], [1, 2].map(|key| exported(&report(), 1, key)));
    let second = serve_beside(&first, "", &[]);
    second.post(&[], &report());

    assert_eq!(stored_fields(&first), [json!({ "jobs": 10 }), json!({ "jobs": 5 })]);
    for text in [summary, second.log(), second.page("/").text()] {
        assert_contains(&text, "these fields are still stored: id, jobs. To stop storing one, start from the output");
    }
}

#[test]
fn receiver_without_files_follows_an_edit_and_one_with_files_does_not() {
    let first = serve(&fields(&[]));
    let with_file = serve_beside(&first, &fields(&[]), &[]);
    let without_file = serve_beside(&first, "", &[]);

    reload(&first, &fields(&[("site", "label")]));

    wait_until(|| dropped(&without_file, &report()).is_empty());
    assert_eq!(dropped(&with_file, &report()), ["site"]);
}

#[test]
fn restart_logs_the_fields_that_its_files_lose() {
    let mut receiver = serve(&fields(&[("site", "label")]));

    fs::write(receiver.path("catalogue"), fields(&[])).unwrap();
    receiver.restart();

    assert_contains(&receiver.log(), "no longer stored or shown by these names: site. Fix:");
}

#[test]
fn reload_and_import_name_an_ignored_field_that_their_files_store() {
    let receiver = serve(&fields(&[("site", "ignored")]));
    let warning = "The database's catalogue ignored these fields, but the files now store them: site. Fix:";

    fs::write(receiver.path("stale"), fields(&[("site", "label")])).unwrap();
    fs::write(receiver.path("export"), exported(&report(), 1, 1).to_string()).unwrap();
    assert_contains(&receiver.notes(&["import", "export", "--catalogue", "stale"]), warning);

    reload(&receiver, &fields(&[("site", "label")]));
    assert_contains(&receiver.log(), warning);
}

#[test]
fn private_receiver_without_files_stores_the_built_in_fields_that_a_public_one_hides() {
    let mut private = TestReceiver::start();
    private.import(&[], [exported(&report(), 1, 1)]);
    let note = "although a public receiver's catalogue ignores them: environment.os.";

    let public = serve_beside(&private, &fields(&[("site", "ignored"), ("environment.os", "ignored")]), &["--public"]);
    wait_until(|| private.log().contains(note));
    private.restart();
    private.post(&[], &report());

    assert_eq!(stored_fields(&private)[1], json!({ "jobs": 5, "environment.os": "Debian" }));
    assert_eq!(private.get("/fields/environment.os").status, 200);
    assert_eq!(public.get("/fields/environment.os").status, 404);
    assert!(!private.log().contains("erase --field"), "{}", private.log());
}

#[test]
fn repeated_copy_brings_the_built_in_fields_that_a_public_receiver_hides() {
    let public = TestReceiver::with_files(&[("--catalogue", &fields(&[("environment.os", "ignored")]))], &["--public"]);
    let private = serve_beside(&public, "", &[]);
    let from = database::location(public.directory.path());
    fs::write(public.path("moved.sqlite"), "").unwrap();

    for id in ["a", "b"] {
        private.post(&[], &json!({ "id": id, "environment": { "os": "Debian" } }));
        public.succeed(&["copy", "--from", &from, "--to", "moved.sqlite", "--key-file", "telemetry.key"]);
    }

    let moved = query_file(&public.path("moved.sqlite"), "SELECT fields FROM telemetry_report");
    assert_eq!(moved, [r#"{"environment.os":"Debian"}"#; 2]);
}

const HIDDEN_FIELD_WARNING: &str = "a public receiver's catalogue ignores them: environment.os. \
    Fix: to store them, pass a catalogue that doesn't ignore them with --catalogue";

/// Starts a public receiver that hides `environment.os`. Its file `all` is a catalogue that doesn't.
fn hiding_the_operating_system() -> TestReceiver {
    let public = TestReceiver::with_files(&[("--catalogue", &fields(&[("environment.os", "ignored")]))], &["--public"]);
    fs::write(public.path("all"), fields(&[])).unwrap();
    public
}

#[test]
fn import_names_a_field_that_a_public_receiver_hides_and_stores_it_only_on_request() {
    let public = hiding_the_operating_system();
    fs::write(public.path("export"), exported(&report(), 1, 1).to_string()).unwrap();

    assert_contains(&public.notes(&["import", "export"]), HIDDEN_FIELD_WARNING);
    assert_eq!(stored_fields(&public), [json!({ "jobs": 5 })]);

    assert_eq!(public.notes(&["import", "export", "--catalogue", "catalogue"]), "");
    assert_eq!(stored_fields(&public), [json!({ "jobs": 5 })]);

    public.succeed(&["import", "export", "--catalogue", "all"]);
    assert_eq!(stored_fields(&public), [json!({ "jobs": 5, "environment.os": "Debian" })]);
}

#[test]
fn copy_names_a_field_that_a_public_receiver_hides_and_stores_it_only_on_request() {
    let public = hiding_the_operating_system();
    let to = database::location(public.directory.path());
    let key = ["--key-file", "telemetry.key"];

    let copy_a_report = |id: u8, options: &[&str]| {
        let report = json!({ "id": id, "jobs": id, "environment": { "os": "Debian" } });
        let source = [&key[..], &["--database", "source.sqlite", "--catalogue", "all"]].concat();
        public.import(&source, [exported(&report, 1, id.into())]);
        public.notes(&[&["copy", "--from", "source.sqlite", "--to", &to], &key[..], options].concat())
    };

    assert_contains(&copy_a_report(1, &[]), HIDDEN_FIELD_WARNING);
    assert_eq!(copy_a_report(2, &["--catalogue", "catalogue"]), "");
    assert_contains(&copy_a_report(3, &["--catalogue", "all"]), "the files now store them: environment.os.");

    let mut stored = stored_fields(&public);
    stored.sort_by_key(|fields| fields["jobs"].as_u64());
    assert_eq!(stored, [json!({ "jobs": 1 }), json!({ "jobs": 2 }), json!({ "jobs": 3, "environment.os": "Debian" })]);
}

#[test]
fn copy_stores_no_hidden_field_from_a_catalogue_that_it_refuses() {
    let public = hiding_the_operating_system();
    let to = database::location(public.directory.path());
    let source = ["--key-file", "telemetry.key", "--database", "source.sqlite", "--catalogue", "all"];
    public.import(&source, [exported(&report(), 1, 1)]);
    fs::write(public.path("no-identifier"), r#"[{ "path": "jobs", "type": "count" }]"#).unwrap();

    let copy = ["copy", "--from", "source.sqlite", "--to", &to, "--key-file", "telemetry.key"];
    let notes = public.notes(&[&copy[..], &["--catalogue", "no-identifier"]].concat());

    assert_contains(&notes, "Keeping the database's catalogue");
    assert_eq!(stored_fields(&public), [json!({ "jobs": 5 })]);
}

#[test]
fn private_receiver_without_files_stores_a_hidden_section_except_for_its_bans() {
    let catalogue = fields(&[("environment", "ignored"), ("environment.os", "ignored")]);
    let public = TestReceiver::with_files(&[("--catalogue", &catalogue)], &["--public"]);
    assert_contains(&public.notes(&["erase", "--field", "environment.os"]), "environment.os is banned");

    let private = serve_beside(&public, "", &[]);
    private.post(&[], &json!({ "id": "a", "environment": { "os": "Debian", "coreCount": 4 } }));

    assert_eq!(stored_fields(&public), [json!({ "environment.coreCount": 4 })]);
}

#[test]
fn file_without_the_identifier_only_adds_what_it_ignores_to_the_stored_catalogue() {
    let receiver = serve(&fields(&[("site.name", "label")]));

    reload(&receiver, r#"[{"path": "site", "type": "ignored"}, {"path": "plan", "type": "label"}]"#);
    for _ in 0..2 {
        receiver.post(&[], &json!({ "id": "a", "plan": "gold" }));
    }

    assert_eq!(stored_fields(&receiver), [json!({ "plan": "gold" })]);
    assert_contains(&receiver.page("/").text(), "Still using id, although the catalogue lacks");
    let expected = r#"[
  {"path": "id", "type": "identifier", "installation": true},
  {"path": "jobs", "type": "count", "accumulates": true},
  {"path": "site.name", "type": "ignored"},
  {"path": "site", "type": "ignored"}
]
"#;
    assert_eq!(stored(&receiver), expected);
}

#[test]
fn public_receiver_changes_neither_the_catalogue_nor_the_counting_of_a_private_one() {
    let private = serve(&fields(&[("site", "ignored")]));
    let before = stored(&private);

    let stale = fields(&[("site", "label")]).replace(r#""accumulates":true,"#, "");
    let public = serve_beside(&private, &stale, &["--public"]);
    private.import(&[], [1, 2].map(|key| exported(&report(), 1, key)));

    assert_eq!(stored(&private), before);
    assert_eq!(stored_fields(&private), [json!({ "jobs": 10, "environment.os": "Debian" })]);
    assert_contains(&public.log(), r#"jobs lacks "accumulates". Fix: use the private receiver's catalogue"#);
}

#[test]
fn public_receiver_without_files_stores_custom_fields_but_publishes_only_built_in_ones() {
    let private = serve(&fields(&[("site", "label"), ("environment.os", "ignored")]));
    private.import(&[], [exported(&report(), 1, 1)]);

    let public = serve_beside(&private, "", &["--public"]);

    assert!(dropped(&public, &report()).is_empty());
    for (path, status) in [("site", 404), ("environment.os", 404), ("environment.coreCount", 200)] {
        assert_eq!(public.get(&format!("/fields/{path}")).status, status, "{path}");
    }
    assert!(!public.page("/").text().contains("site"));
}

#[test]
fn commands_store_their_files_until_serve_has_apart_from_ignored_counters() {
    let receiver = TestReceiver::start();
    let import_with_last_file = |ignored: &str| {
        fs::write(receiver.path("own"), fields(&[("site", "label")])).unwrap();
        fs::write(receiver.path("last"), json!([{ "path": ignored, "type": "ignored" }]).to_string()).unwrap();
        receiver.import(&["--catalogue", "own", "--catalogue", "last"], []);
        stored(&receiver)
    };

    assert_contains(&import_with_last_file("jobs"), r#""jobs", "type": "count""#);
    assert_contains(&import_with_last_file("site"), r#""site", "type": "ignored""#);

    let _served = serve_beside(&receiver, &fields(&[]), &[]);
    assert!(!import_with_last_file("site").contains("site"));
}

#[test]
fn verify_and_failed_commands_store_no_catalogue() {
    let receiver = TestReceiver::start();
    let other = ["--database", "other.sqlite", "--key-file", "telemetry.key", "--catalogue", "own"];
    fs::write(receiver.path("own"), fields(&[("site", "ignored"), ("port", "count")])).unwrap();
    receiver.import(&other[4..], [exported(&json!({ "id": "a", "port": 80 }), 1, 1)]);
    fs::write(receiver.path("own"), fields(&[("port", "label")])).unwrap();
    receiver.import(&other, [exported(&json!({ "id": "b", "port": "http" }), 1, 2)]);
    let before = stored(&receiver);

    fs::write(receiver.path("stale"), fields(&[("site", "label"), ("port", "count")])).unwrap();
    fs::write(receiver.path("garbage"), "garbage\n").unwrap();
    let to = database::location(receiver.directory.path());
    for (command, succeeds) in [
        (&["verify"][..], true),
        (&["import", "garbage"], false),
        (&["copy", "--from", "other.sqlite", "--to", &to, "--key-file", "telemetry.key"], false),
    ] {
        let output = receiver.run(&[command, &["--catalogue", "stale"]].concat());

        assert_eq!(output.status.success(), succeeds, "{output:?}");
        assert_eq!(stored(&receiver), before, "{command:?}");
    }
}

#[test]
fn import_refuses_files_that_disagree_and_names_the_difference() {
    let right = fields(&[("port", "label"), ("load", "number"), ("app", "version")]);
    let receiver = serve(&right);
    fs::write(receiver.path("lines"), exported(&report(), 1, 1).to_string()).unwrap();

    for (from, to, expected) in [
        (r#""accumulates":true,"#, "", r#"jobs lacks "accumulates". Fix:"#),
        ("label", "flag", "port has the type flag instead of label. Fix:"),
        ("number", "count", "load has the type count instead of number. Fix:"),
        (r#""version""#, r#""version","release":true"#, "the release field is app instead of version. Fix:"),
        (r#""installation":true,"#, "", "lacks the installation identifier id. Fix:"),
    ] {
        fs::write(receiver.path("draft"), right.replace(from, to)).unwrap();

        assert_contains(&receiver.fail(&["import", "lines", "--catalogue", "draft"]), expected);
        assert_contains(&receiver.notes(&["verify", "--catalogue", "draft"]), expected);
    }
    assert!(receiver.export(&[]).is_empty());
}

#[test]
fn stored_catalogue_is_one_file_with_the_effect_of_all() {
    let older = json!([
        { "path": "target", "type": "label", "labels": ["file"], "title": "Target", "comment": "x" },
        { "path": "site", "type": "label", "labels": ["Aberg"] },
    ]);
    let newer = json!([
        { "path": "target", "type": "label", "labels": ["s3"], "default": "s3" },
        { "path": "site", "type": "ignored", "labels": ["Aberg"] },
    ]);
    let receiver = TestReceiver::start();
    assert_contains(&receiver.fail(&["catalogue", "--stored"]), "the database stores no catalogue. Fix:");

    fs::write(receiver.path("older"), older.to_string()).unwrap();
    fs::write(receiver.path("newer"), newer.to_string()).unwrap();
    receiver.import(&["--catalogue", "older,newer"], []);

    let expected = r#"[
  {"path": "target", "type": "label", "default": "s3", "labels": ["s3","file"], "title": "Target"},
  {"path": "site", "type": "ignored"}
]
"#;
    assert_eq!(stored(&receiver), expected);
}

#[test]
fn advice_to_add_fields_starts_from_the_stored_catalogue_if_there_are_no_files() {
    let first = serve(&fields(&[]));
    let second = serve_beside(&first, "", &[]);

    let summary = first.import(&[], [exported(&report(), 1, 1)]);
    assert_contains(
        &summary,
        "To include new fields and labels, start from the output of `telemetry-receiver catalogue",
    );

    let send = |id: u128| second.post(&[], &json!({ "id": id.to_string(), "jobs": 1, "fresh": true }));
    send_until(send, || {
        second.page("/").text().contains("To store them, start from the output of telemetry-receiver catalogue")
    });
}

#[test]
fn copy_carries_the_catalogue_and_its_later_edits_but_no_field_that_the_destination_ignores() {
    let source = serve(&fields(&[("site", "label")]));
    let from = database::location(source.directory.path());
    let copy = || source.succeed(&["copy", "--from", &from, "--to", "new.sqlite", "--key-file", "telemetry.key"]);
    let new = ["--database", "new.sqlite", "--key-file", "telemetry.key"];
    source.import(&new, []);
    copy();

    source.import(&[], [exported(&report(), 1, 1)]);
    reload(&source, &fields(&[("site", "ignored")]));
    copy();
    assert_eq!(source.succeed(&[&["catalogue", "--stored"], &new[..]].concat()), stored(&source));

    source.succeed(&[&["erase", "--day", &date(1)], &new[..]].concat());
    copy();
    assert_eq!(source.export(&new)[0]["fields"], json!({ "jobs": 5, "environment.os": "Debian" }));
}

#[test]
fn copy_from_a_second_database_keeps_the_catalogue_of_the_first() {
    let receiver = TestReceiver::start();
    let import = |database, others: &[(&str, &str)]| {
        fs::write(receiver.path("own"), fields(others)).unwrap();
        receiver.import(&["--database", database, "--key-file", "telemetry.key", "--catalogue", "own"], []);
    };
    import("first.sqlite", &[("site", "ignored")]);
    import("second.sqlite", &[]);
    import("second.sqlite", &[("site", "label")]);

    let to = database::location(receiver.directory.path());
    for from in ["first.sqlite", "second.sqlite"] {
        receiver.succeed(&["copy", "--from", from, "--to", &to, "--key-file", "telemetry.key"]);
    }

    assert_contains(&stored(&receiver), r#""site", "type": "ignored""#);
}

#[test]
fn receiver_without_files_keeps_the_type_that_an_earlier_release_gave_a_built_in_field() {
    let catalogue = r#"[{"path": "configuration.clusterSize", "type": "label"}]"#;
    let first = serve(catalogue);
    first.import(&[], [exported(&json!({ "configuration": { "clusterSize": 5 } }), 1, 1)]);
    forget_catalogue_and_types(&first);

    let public = serve_beside(&first, "", &["--public"]);
    let private = serve_beside(&first, catalogue, &[]);

    assert!(!private.log().contains("can't change the type"), "{}", private.log());
    assert_contains(&public.log(), "The database has custom fields but no catalogue");
}

#[test]
fn public_receiver_without_files_keeps_the_totals_of_a_flag_that_an_earlier_release_stored_as_a_label() {
    let catalogue = r#"[{"path": "configuration.disableTls", "type": "label"}]"#;
    let first = serve(catalogue);
    first.import(&[], [exported(&json!({ "configuration": { "disableTls": true } }), 1, 1)]);
    forget_catalogue_and_types(&first);

    let _public = serve_beside(&first, "", &["--public"]);
    first.succeed(&["verify"]);

    let totals = first.query("SELECT value FROM telemetry_count WHERE field = 'configuration.disableTls'");
    assert_contains(&format!("{totals:?}"), "true");
}

#[test]
fn public_receiver_with_its_own_file_keeps_the_type_that_an_earlier_release_gave_a_built_in_field() {
    let catalogue = fields(&[("uptime", "count")]);
    let first = serve(&catalogue);
    first.import(&[], [exported(&json!({ "id": "a", "uptime": 4 }), 1, 1)]);
    forget_catalogue_and_types(&first);

    let public = serve_beside(&first, &fields(&[]), &["--public"]);
    first.succeed(&["verify"]);

    assert_eq!(first.query("SELECT field FROM telemetry_count WHERE field = 'uptime'"), ["uptime"]);
    assert_contains(&public.log(), "Fix: list it as count in this catalogue");
}

#[test]
fn upgraded_database_with_custom_fields_warns_until_it_has_a_catalogue() {
    let first = serve(&fields(&[]));
    first.import(&[], [exported(&report(), 1, 1)]);
    forget_catalogue_and_types(&first);
    let warning = "The database has custom fields but no catalogue";

    let second = serve_beside(&first, "", &[]);
    assert_contains(&second.log(), warning);
    assert_contains(&second.page("/").text(), warning);
    assert_contains(&first.notes(&["import", "-"]), warning);
    assert!(!serve_beside(&first, "", &["--public"]).page("/").text().contains("catalogue"));

    reload(&first, "[]");
    wait_until(|| !second.page("/").text().contains(warning));
}
