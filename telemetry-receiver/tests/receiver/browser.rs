//! The dashboard in a real browser.

use std::{env, fs, path::Path};

use telemetry_testkit::{Browser, Fleet};

use crate::dashboard::with_fleet;
use crate::support::report;

/// The last day of the fleet in the picture.
const LAST_DAY: &str = "2026-11-26T00:00:00Z";

#[test]
#[ignore = "needs Chromium"]
fn the_dashboard_is_whole_in_a_browser() {
    let is_update = env::var_os("UPDATE_EXPECT").is_some();
    // The picture shows the fleet of the demo. The same days make the same picture.
    let last_day = LAST_DAY.parse::<jiff::Timestamp>().unwrap().into();
    let fleet = Fleet::new(if is_update { 200 } else { 60 }, 90, last_day);
    let (receiver, _) = with_fleet(&fleet, &["--product", "KurrentDB"]);
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);

    let address = format!("http://{}/", receiver.dashboard);
    let filtered = format!("{address}?environment.isKubernetes=true&version=..25.1");
    let field = format!("{address}fields/environment.os?environment.isKubernetes=true&vs=start");
    let releases = format!("{address}fields/version");
    let size = format!("{address}fields/environment.totalMemory");

    let mut browser = Browser::start().unwrap();
    for width in [390, 768, 1280, 1920] {
        for theme in ["dark", "light"] {
            browser.set_screen(width, theme).unwrap();
            for address in [&address, &filtered, &field, &size, &releases] {
                browser.open(address).unwrap();
                browser.check().unwrap();
                // Text of twice the size fits without scrolling to the side.
                browser.evaluate("document.documentElement.style.fontSize = '200%'").unwrap();
                browser.check().unwrap();
            }
        }
    }

    browser.set_screen(1280, "light").unwrap();
    browser.open(&address).unwrap();
    if is_update {
        browser.evaluate("document.body.style.fontFamily = 'Inter'").unwrap();
        let end = "document.querySelector('footer').getBoundingClientRect().top - 12";
        let end = browser.evaluate(end).unwrap();
        let image = browser.picture(1280, &end).unwrap();
        fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/dashboard.png"), image).unwrap();
    }

    // Links work without a mouse. Each step returns the filters that are on.
    let filters = "[...document.querySelectorAll('.chip')].map(chip => chip.textContent).join()";
    let follow = |browser: &mut Browser, label: &str| {
        let link =
            format!("[...document.links].find(link => (link.ariaLabel ?? link.textContent).endsWith({label:?}))");
        browser.evaluate(&format!("{link}.focus()")).unwrap();
        browser.enter().unwrap();
        browser.check().unwrap();
        browser.evaluate(filters).unwrap()
    };
    assert_eq!(follow(&mut browser, ": Release: 25.0"), "Release: 25.0 ✕");
    assert_eq!(follow(&mut browser, "4 weeks"), "Release: 25.0 ✕");
    assert_eq!(follow(&mut browser, "Release: 25.0 ✕"), "");
    assert_eq!(follow(&mut browser, ": Authentication: LDAP"), "Authentication: LDAP ✕");
}
