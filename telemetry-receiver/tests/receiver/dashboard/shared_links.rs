//! Sharing dashboard links in chats and newsletters, and the file names of downloads.

use serde_json::{Value, json};

use crate::fixtures::with_lines;
use crate::support::{TestReceiver, exported, report};

/// Starts a receiver with ten installations, whose reports are extended with `values(installation)`.
fn receiver(fields: &Value, values: impl Fn(u128) -> Value) -> TestReceiver {
    let lines = (1..=10).map(|number| {
        let mut report = report(number, number, "1.0.0");
        report.as_object_mut().unwrap().append(values(number).as_object_mut().unwrap());
        exported(&report, 1, number)
    });
    with_lines(fields, &[], lines)
}

#[test]
fn links_never_end_with_a_dot_that_chat_apps_would_strip() {
    let fields = json!([{ "path": "workers", "type": "count" }, { "path": "vendor", "type": "label" }]);
    let receiver = receiver(&fields, |number| json!({ "workers": number % 5, "vendor": "Inc." }));

    for url in ["/", "/?period=30d", "/fields/vendor?workers=1.."] {
        let page = receiver.page(url);
        let with_dot: Vec<_> = page.links().into_iter().map(|link| link.url).filter(|url| url.ends_with('.')).collect();
        assert_eq!(with_dot, [""; 0], "{url}");
        receiver.check_links(&page, 1);
    }
    assert_eq!(receiver.page("/?workers=1..").number("Active installations on"), "8");
}

#[test]
fn tracking_parameters_are_ignored_unless_a_field_has_their_name() {
    let receiver =
        receiver(&json!([{ "path": "ref", "type": "label" }]), |number| json!({ "ref": number.to_string() }));

    assert_eq!(receiver.page("/?fbclid=a&gclid=b&mc_cid=c&mc_eid=d").number("Active installations on"), "10");
    assert_eq!(receiver.page("/?ref=7").number("Active installations on"), "1");
}

#[test]
fn download_file_name_includes_the_period_and_the_filter() {
    let receiver = receiver(&json!([{ "path": "site", "type": "label" }]), |_| json!({ "site": "a" }));
    let name = |url: &str| {
        let head = receiver.get(&format!("/api/v1/{url}")).head;
        let header = head.lines().find_map(|line| line.strip_prefix("content-disposition: "));
        header.unwrap_or_default().to_owned()
    };

    assert_eq!(name("installations.csv?period=1y"), r#"attachment; filename="installations_period=1y.csv""#);
    assert_eq!(name("unused.csv"), r#"attachment; filename="unused.csv""#);
    assert_eq!(
        name("fields/site.csv?table=distribution"),
        r#"attachment; filename="site_distribution_period=90d.csv""#
    );
    assert_eq!(
        name("fields/site.xlsx?version=1.0&site=a"),
        r#"attachment; filename="site_period=90d_version=1.0_site=a.xlsx""#
    );
    assert_eq!(
        name("fields/site.csv?table=distribution&site=a&vs=start"),
        r#"attachment; filename="site_distribution_period=90d_vs=start_site=a.csv""#
    );
    assert_eq!(
        name(&format!("flags.xlsx?site={0}a&site={0}b&site={0}c", "x".repeat(60))).len(),
        r#"attachment; filename="""#.len() + 145
    );
    assert_eq!(name("releases.json?site=%22a/b%0D%0A"), r#"inline; filename="releases_period=90d_site=-a-b--.json""#);
    assert_eq!(
        name("flags.csv?site=K%C3%B6ln"),
        r#"attachment; filename="flags_period=90d_site=K-ln.csv"; filename*=UTF-8''flags_period%3D90d_site%3DK%C3%B6ln.csv"#
    );
}
