//! A report contains what its sections declare, in order, and within the size limits.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use serde_json::{Value, json};
use telemetry_core::__private::Values;
use telemetry_core::catalogue::{Declaration, Field, Origin, Placement, Shape};
use telemetry_core::event::Absence;
use telemetry_core::testing::PRODUCT;
use telemetry_core::value::{Disclosable, DisclosableMap, Identifier, Pair, Tag};
use telemetry_core::{Label, Reading, Section};

use crate::common::{ALPHA, Members, TestLabel, TopLevel, alpha, bare, beta, check_report, provider_fn};

/// A hand-written section, which declares a field of the type `D`.
struct ByHand<D>(fn() -> Values, PhantomData<fn() -> D>);

impl<D: Disclosable + 'static> Section for ByHand<D> {
    const DECLARATION: Declaration = Declaration::new(
        "written",
        "A value.",
        Placement::Object,
        Shape::Fields(&[Field::new::<D>("value", "A value.")]),
        Origin::new("by-hand", "1.0.0"),
    );

    fn values(&self) -> Values {
        (self.0)()
    }
}

/// Asserts a hand-written section's only value. `None` expects it to be omitted for not matching its declaration.
#[track_caller]
fn check_by_hand<D: Disclosable + 'static>(values: fn() -> Values, expected: Option<&str>) {
    let host = bare().provider(provider_fn(async move |_| Ok(ByHand::<D>(values, PhantomData))));
    match expected {
        Some(value) => check_report(host, &format!("{{\n  \"written\": {{\n    \"value\": {value}\n  }}\n}}"), ""),
        None => check_report(host, "{}", "written (its values don't match its declaration)"),
    }
}

#[test]
fn hand_written_sections_are_limited_to_declared_fields() {
    check_by_hand::<u64>(|| Values::fields([7_u64.value()]), Some("7"));

    let wrong: [fn() -> Values; 6] = [
        || Values::fields([true.value()]),
        || Values::fields([TestLabel::Yes.value()]),
        || Values::fields([Reading::NotApplicable]),
        || Values::fields([]),
        || Values::fields([7_u64.value(), 7_u64.value()]),
        || Values::map(member_map(1).entries()),
    ];
    for values in wrong {
        check_by_hand::<u64>(values, None);
    }
}

#[test]
fn hand_written_map_sections_are_limited_to_declared_labels() {
    struct OtherLabels;

    impl Section for OtherLabels {
        const DECLARATION: Declaration = {
            let shape = Shape::Map { meaning: "A state.", labels: &["No"] };
            Declaration::new("written", "States.", Placement::Object, shape, Origin::new("by-hand", "1.0.0"))
        };

        fn values(&self) -> Values {
            Values::map(member_map(1).entries())
        }
    }

    check_report(bare().values(|| Ok(OtherLabels)), "{}", "written (its values don't match its declaration)");
}

#[test]
fn usize_and_isize_fields_serialize_as_integers() {
    /// Queues.
    #[derive(Section)]
    #[section(reason = "Something to test with")]
    struct Queues {
        /// A length.
        length: usize,
        /// A difference of lengths.
        growth: isize,
        /// Lengths by label.
        lengths: BTreeMap<TestLabel, usize>,
        /// Signed numbers by label.
        signed: BTreeMap<TestLabel, isize>,
        /// The same with a negative one.
        negative: BTreeMap<TestLabel, isize>,
    }

    let queues = || Queues {
        length: 3,
        growth: -2,
        lengths: [(TestLabel::Yes, 4)].into(),
        signed: [(TestLabel::Yes, 5)].into(),
        negative: [(TestLabel::Yes, -1)].into(),
    };
    let report = bare().values(move || Ok(queues())).preview().unwrap().into_report();

    let expected = json!({ "queues": { "length": 3, "growth": -2, "lengths": { "Yes": 4 }, "signed": { "Yes": 5 } } });
    assert_eq!(serde_json::from_str::<Value>(report.text()).unwrap(), expected);
    assert_eq!(report.absences().to_string(), "queues.negative (one of its counts is negative)");
}

/// Prefixes of a tag.
#[derive(Clone, Copy, Label)]
enum Prefix {
    #[label("oss")]
    Oss,
}

/// Prefixes of another product's tag.
#[derive(Clone, Copy, Label)]
enum OtherPrefix {
    #[label("acme")]
    Acme,
}

#[test]
fn hand_written_sections_are_limited_to_declared_prefixes() {
    fn tag<P: Label>(text: &str) -> Values {
        Values::fields([text.parse::<Tag<P>>().unwrap().value()])
    }

    check_by_hand::<Tag<Prefix>>(|| tag::<Prefix>("oss-v1.0"), Some("\"oss-v1.0\""));
    check_by_hand::<Tag<Prefix>>(|| tag::<OtherPrefix>("acme-v1.0"), None);
    check_by_hand::<Tag<Prefix>>(|| tag::<OtherPrefix>("v1.0"), None);
}

/// A hand-written label with a name that is not in its list.
#[derive(Clone, Copy)]
struct Unlisted;

impl Label for Unlisted {
    const ALL: &'static [Self] = &[Self];
    const NAMES: &'static [&'static str] = &["listed"];

    fn index(self) -> usize {
        0
    }

    fn name(self) -> &'static str {
        String::leak(format!("made at run time by {}", PRODUCT.company))
    }
}

#[test]
fn hand_written_labels_are_limited_to_listed_names() {
    check_by_hand::<Unlisted>(|| Values::fields([Unlisted.value()]), Some("\"listed\""));
}

/// Plug-ins of a server.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Plugins {
    /// Enabled plug-ins.
    enabled: BTreeSet<Plugin>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
enum Plugin {
    Rss,
    Search,
}

#[test]
fn label_set_serializes_as_an_array_of_unique_labels() {
    let host = |enabled: &[Plugin]| {
        let enabled: BTreeSet<_> = enabled.iter().copied().collect();
        bare().values(move || Ok(Plugins { enabled: enabled.clone() }))
    };
    let report = "{\n  \"plugins\": {\n    \"enabled\": [\n      \"Rss\",\n      \"Search\"\n    ]\n  }\n}";
    check_report(host(&[Plugin::Search, Plugin::Rss, Plugin::Search]), report, "");
    check_report(host(&[]), "{\n  \"plugins\": {\n    \"enabled\": []\n  }\n}", "");

    let schema: Value = serde_json::from_str(&host(&[]).catalogue().json_schema()).unwrap();
    let enabled = &schema["properties"]["plugins"]["properties"]["enabled"];
    assert_eq!(enabled["items"], json!({ "enum": ["Rss", "Search"] }));
    assert_eq!(enabled["uniqueItems"], json!(true));
    assert_eq!(enabled["examples"], json!([["Rss"]]));

    let field = host(&[]).catalogue().fields().next().unwrap();
    assert_eq!(field.kind.to_string(), "labels");
}

#[test]
fn top_level_fields_come_first_and_then_all_sections_by_name() {
    let expected = r#"{
  "one": 1,
  "two": 2,
  "alpha": {
    "count": 7
  },
  "beta": {
    "count": 1,
    "flag": true
  },
  "members": {
    "00000000-0000-0000-0000-000000000000": "Yes"
  }
}"#;
    let top_level = || provider_fn(async |_| Ok(TopLevel { one: 1.into(), two: 2.into() }));
    let members = || provider_fn(async |_| Ok(Members(member_map(1))));
    let host = bare().provider(members()).provider(alpha()).provider(top_level()).provider(beta());
    let fields: Vec<_> = host.catalogue().fields().map(|field| field.path).collect();
    assert_eq!(fields, ["one", "two", "alpha.count", "beta.count", "beta.flag", "members.*"]);
    check_report(host, expected, "");
    check_report(bare().provider(beta()).provider(top_level()).provider(alpha()).provider(members()), expected, "");
}

/// Declares map sections, which tests can fill to any size.
macro_rules! members {
    ($($name:ident)*) => { $(
        /// Members of a cluster.
        #[derive(Section)]
        #[section(reason = "Tells a test what it needs")]
        struct $name(
            /// The state of each member.
            BTreeMap<Identifier, TestLabel>,
        );
    )* };
}

members!(Members1 Members2 Members3 Members4 Members5);

fn member_map(count: u128) -> BTreeMap<Identifier, TestLabel> {
    (0..count).map(|bits| (Identifier::from(bits), TestLabel::Yes)).collect()
}

#[test]
fn empty_maps_and_sections_over_64_kib_are_absent() {
    let members = |count| bare().provider(alpha()).provider(provider_fn(async move |_| Ok(Members(member_map(count)))));
    check_report(members(0), ALPHA, "members (the map is empty)");
    check_report(members(2000), ALPHA, "members (too large at 102021 bytes)");

    let large = members(1200).preview().unwrap().into_report();
    assert!(large.text().len() > 60_000);
    assert!(large.absent().is_empty());
}

#[test]
fn reports_over_256_kib_drop_their_largest_sections() {
    let host = bare()
        .provider(provider_fn(async |_| Ok(Members1(member_map(1200)))))
        .provider(provider_fn(async |_| Ok(Members2(member_map(1200)))))
        .provider(provider_fn(async |_| Ok(Members3(member_map(1250)))))
        .provider(provider_fn(async |_| Ok(Members4(member_map(1200)))))
        .provider(provider_fn(async |_| Ok(Members5(member_map(1200)))));
    let report = host.preview().unwrap().into_report();

    assert!((200 * 1024..=256 * 1024).contains(&report.text().len()));
    assert_eq!(report.absent().iter().map(Absence::path).collect::<Vec<_>>(), ["members3"]);
}

/// A section for receivers that write names in another way.
#[derive(Section)]
#[section(names = "snake_case", reason = "Tells a test what it needs")]
struct HttpRequests {
    /// Requests by kind.
    by_kind: BTreeMap<Pair<TestLabel, Status>, u64>,
    /// A number.
    #[section(name = "total_2xx")]
    total: u64,
}

/// A second word.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
enum Status {
    #[label("2xx")]
    Good,
    #[label("5xx")]
    Bad,
}

#[test]
fn sections_support_snake_case_names_and_label_pair_keys() {
    let by_kind = BTreeMap::from([(Pair::new(TestLabel::Yes, Status::Bad), 3)]);
    let provider = provider_fn(async move |_| Ok(HttpRequests { by_kind: by_kind.clone(), total: 4 }));

    let section = "{\n    \"by_kind\": {\n      \"Yes 5xx\": 3\n    },\n    \"total_2xx\": 4\n  }";
    check_report(bare().provider(provider), &format!("{{\n  \"http_requests\": {section}\n}}"), "");
    assert_eq!(Pair::<TestLabel, Status>::parse("yes 2XX").map(Label::name), Some("Yes 2xx"));
}
