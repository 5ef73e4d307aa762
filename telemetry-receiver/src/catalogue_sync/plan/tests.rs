use serde_json::json;

use super::*;
use crate::catalogue::bans::Bans;
use crate::store::tables::fields::definitions::Author::{
    Command, PrivateReceiver as Private, PublicReceiver as Public,
};

/// What the database knows about the field `port`, which its catalogue lists as a count.
#[derive(Clone, Copy, Debug)]
enum Port {
    Unused,
    HasValues,
    /// It has values, but the catalogue no longer lists it.
    Removed,
    /// It has values, whose type a process other than a private receiver has guessed after an upgrade.
    Provisional,
    Banned,
}

/// Returns a catalogue file with only `port`, or no files if its type is empty.
fn files(kind: &str) -> CatalogueFiles {
    let mut files = CatalogueFiles::none().unwrap();
    if !kind.is_empty() {
        files.add("fields.json".to_owned(), &json!([{ "path": "port", "type": kind }]).to_string()).unwrap();
    }
    files
}

fn definitions(author: Author, port: Port) -> Definitions {
    let as_count = files("count").catalogue;
    let mut known = Definitions { catalogue: None, bans: Bans::default(), rules: FieldRules::default() };
    known.replace_catalogue(&as_count, author);

    match port {
        Port::Unused | Port::HasValues => {}
        Port::Removed => known.replace_catalogue(&Catalogue::built_in().unwrap(), author),
        Port::Provisional => {
            known.rules.types.clear();
            known.replace_catalogue(&as_count, author);
        }
        Port::Banned => known.bans.insert("port"),
    }
    known
}

/// Returns the types of `port` in the catalogue that the receiver reads with and in the stored one, and its warnings.
fn outcome(receiver: Receiver<'_>, known: &Definitions, port: Port, trigger: Trigger<'_>) -> ([String; 2], String) {
    let (binding, wanted) = receiver.rules_to_compare(known).unwrap();
    let has_values = matches!(port, Port::HasValues | Port::Removed | Port::Provisional);

    let mut changes = Vec::new();
    if has_values && wanted.types["port"].kind != Kind::Count {
        let yields_to_serve = !binding.types.contains_key("port");
        let [path, from, to] = ["port", "count", "label"].map(str::to_owned);
        changes.push(TypeChange { path, from, to, damage: None, yields_to_serve });
    }
    let plan = Plan::new(receiver, known, changes, trigger).unwrap();

    let stored = plan.definitions.build_catalogue().unwrap();
    let kind = |catalogue: &Catalogue| catalogue.matching_field("port").unwrap().kind.name().to_string();
    ([kind(&plan.catalogue), kind(&stored)], plan.warnings.iter().map(Warning::to_string).collect())
}

#[test]
fn plans_follow_the_rules() {
    let none = BTreeSet::new();
    let refused = BTreeSet::from(["port".to_owned()]);
    let (read, lifted) = (Trigger::FilesRead, Trigger::BanLifted);
    let [changed, after_refusal] = [&none, &refused].map(|refused| Trigger::DatabaseChanged { refused });

    // The receiver and its type, who stored the catalogue, the trigger, the types that are used and stored, the warning.
    let cases = [
        (Private, "label", Private, Port::Unused, read, ["label", "label"], ""),
        (Public, "label", Command, Port::Unused, read, ["label", "label"], ""),
        (Public, "label", Private, Port::Unused, read, ["count", "count"], "disagrees"),
        (Public, "ignored", Private, Port::HasValues, read, ["ignored", "count"], ""),
        (Public, "", Private, Port::HasValues, read, ["count", "count"], ""),
        (Private, "ignored", Private, Port::HasValues, changed, ["ignored", "count"], ""),
        (Private, "label", Private, Port::Unused, changed, ["count", "count"], "disagrees"),
        (Private, "label", Private, Port::HasValues, read, ["count", "count"], "stays as it was"),
        (Private, "label", Private, Port::HasValues, after_refusal, ["count", "count"], "stays as it was"),
        (Private, "label", Private, Port::Unused, after_refusal, ["label", "label"], ""),
        (Private, "label", Private, Port::Removed, read, ["ignored", "label"], "is not stored"),
        (Private, "label", Private, Port::Banned, read, ["ignored", "ignored"], "--store-again"),
        (Private, "label", Private, Port::Unused, lifted, ["label", "label"], ""),
        (Private, "label", Public, Port::Provisional, read, ["label", "label"], ""),
        (Public, "label", Public, Port::Provisional, read, ["count", "count"], "stays as it was"),
    ];

    for (row, (author, kind, stored_by, port, trigger, expected_types, expected_warning)) in
        cases.into_iter().enumerate()
    {
        let receiver = Receiver { files: &files(kind), author, has_country: false };

        let (types, warnings) = outcome(receiver, &definitions(stored_by, port), port, trigger);

        assert_eq!(types, expected_types, "row {row}");
        assert_eq!(warnings.is_empty(), expected_warning.is_empty(), "row {row}: {warnings}");
        assert!(warnings.contains(expected_warning), "row {row}: {warnings}");
    }
}
