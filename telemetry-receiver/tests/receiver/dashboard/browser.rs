//! The dashboard in a real browser.

use std::{env, fs, path::Path};

use serde_json::{Value, json};
use telemetry_testkit::{Browser, Key};

use crate::fixtures::{shop_line, shop_lines, with_fleet, with_lines};
use crate::support::{assert_contains, fleet, report};

/// A script that measures the overview's row for the gauge "Uptime".
const UPTIME_LAYOUT: &str = "(() => {
    const row = [...document.querySelectorAll('.numbers tbody tr')].find(row => row.innerText.startsWith('Uptime'));
    const lines = cell => {
        const text = document.createRange();
        text.selectNodeContents(cell);
        return [...text.getClientRects()];
    };
    const title = [...row.cells[0].querySelector('a').getClientRects()];
    const boxes = [...row.cells].slice(1).flatMap(lines);

    return {
        values: boxes.length,
        titleLines: new Set(title.map(box => box.top)).size,
        areApart: boxes.slice(1).every((box, index) => box.left - boxes[index].right >= 15),
        fitsCard: boxes.at(-1).right <= row.closest('article').getBoundingClientRect().right,
    };
})()";

#[test]
#[ignore = "needs Chromium"]
fn dashboard_renders_at_all_widths_and_supports_keyboard_navigation() {
    let is_update = env::var_os("UPDATE_EXPECT").is_some();
    // The screenshot shows the demo fleet. The frozen clock keeps it reproducible.
    let fleet = fleet(if is_update { 200 } else { 60 }, 91).with_backup_plugin().with_causes_to_leave();
    let (receiver, _) = with_fleet(&fleet, &["--product", "Simulated KurrentDB"]);
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);

    // This waits for the highlights and the departures.
    receiver.get("/");

    let url = format!("http://{}/", receiver.dashboard);
    let filtered = format!("{url}?environment.isKubernetes=true&version=..25.9");
    let field = format!("{url}fields/environment.os?environment.isKubernetes=true&vs=start");
    let releases = format!("{url}fields/version");
    let size = format!("{url}fields/environment.totalMemory");
    let rate = format!("{url}fields/acmeBackup.failed");
    let duration = format!("{url}fields/acmeBackup.seconds?environment.processorArchitecture=Arm64");

    let mut browser = Browser::start().unwrap();
    for width in [320, 390, 768, 1280, 1920] {
        for theme in ["dark", "light"] {
            browser.set_screen(width, theme).unwrap();
            for url in [&url, &filtered, &field, &size, &rate, &duration, &releases] {
                browser.open(url).unwrap();
                browser.check().unwrap();
                // At 200% text size, the page must still fit without horizontal scrolling.
                browser.evaluate("document.documentElement.style.fontSize = '200%'").unwrap();
                browser.check().unwrap();
            }
        }
    }

    // On a small phone, a row must stay a row, or its cells would read "16 of 1711 of 17".
    browser.set_screen(320, "light").unwrap();
    browser.open(&url).unwrap();
    assert_eq!(browser.evaluate("getComputedStyle(document.querySelector('.tint')).display").unwrap(), "table-cell");

    // A group's name must not be squeezed by its four figures.
    browser.open(&filtered).unwrap();
    assert_eq!(browser.evaluate("document.querySelector('.departures tbody th').offsetWidth > 200").unwrap(), true);

    browser.set_screen(1280, "light").unwrap();
    browser.open(&url).unwrap();
    let [chart, table] =
        [".plot", "table"].map(|part| format!("document.querySelector('.split {part}').getBoundingClientRect()"));
    assert_eq!(browser.evaluate(&format!("String({chart}.right < {table}.left)")).unwrap(), "true");

    assert_contains(browser.evaluate("document.title").unwrap().as_str().unwrap(), "Simulated KurrentDB usage");
    if is_update {
        browser.evaluate("document.body.style.fontFamily = 'Inter'").unwrap();
        let end = "document.querySelector('#departures').getBoundingClientRect().bottom + 12";
        let end = browser.evaluate(end).unwrap();
        let image = browser.picture(1280, &end).unwrap();
        fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/dashboard.png"), image).unwrap();
    }

    let tooltip = "getComputedStyle(document.querySelector('.days i:last-child'), '::after').content";
    assert_eq!(browser.evaluate(tooltip).unwrap(), "none");
    browser.hover(".days i:last-child").unwrap();
    assert_contains(browser.evaluate(tooltip).unwrap().as_str().unwrap(), "21 Dec");

    // Links work from the keyboard. `follow` returns the filters that are active afterwards.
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

#[test]
#[ignore = "needs Chromium"]
fn long_and_right_to_left_names_stay_readable_on_narrow_screens() {
    let fields = json!([
        { "path": "shop.zone", "type": "label", "title": "אזור" },
        { "path": "shop.crashes", "type": "count", "accumulates": true },
    ]);
    let mut lines = Vec::new();
    for days_ago in 1..=22 {
        // Each day has a new installation, so that "Retention" has a row for each label.
        for number in 1..=40 - u128::from(days_ago) {
            let zone = if number % 2 == 0 { "America/Argentina/ComodRivadavia" } else { "7" };
            let version = if days_ago < 5 && number > 9 { "2026.12.10-rc.1" } else { "2026.11.10" };
            let crashes = if number == 1 { 900 } else { 1 };
            lines.push(shop_line(number, days_ago, version, json!({ "zone": zone, "crashes": crashes })));
        }
    }
    let receiver = with_lines(&fields, &[], lines);

    let mut browser = Browser::start().unwrap();
    browser.set_screen(390, "light").unwrap();
    let mut evaluate = |path: &str, script: &str| {
        browser.open(&format!("http://{}/{path}", receiver.dashboard)).unwrap();
        browser.check().unwrap();
        browser.evaluate(&format!("String({script})")).unwrap()
    };

    let printed_key = "getComputedStyle(document.querySelector('.legend .key')).printColorAdjust";
    assert_eq!(evaluate("fields/shop.zone", printed_key), "exact");

    // One line for 2026.12.10, and one for rc.1.
    let lines_of_version = "document.querySelector('.part th bdi').getClientRects().length";
    assert_eq!(evaluate("fields/version", lines_of_version), "2");

    assert_eq!(evaluate("", "document.querySelector('.sparkline').offsetWidth > 300"), "true");
    assert_eq!(evaluate("fields/shop.crashes", "document.querySelector('.by').offsetWidth < 340"), "true");

    // Adjacent column headings in "By version" must not touch.
    let has_gap = "heading => {
        const text = document.createRange();
        text.selectNodeContents(heading);
        return text.getBoundingClientRect().left - heading.getBoundingClientRect().left >= 6;
    }";
    let headings = "[...document.querySelectorAll('#by-version thead th')]";
    assert_eq!(evaluate("fields/shop.crashes", &format!("{headings}.map({has_gap})")), "true,true,true,true,true");

    let left_edge = |selector| format!("document.querySelector('{selector}').getBoundingClientRect().left");
    let is_title_first = format!("{} < {}", left_edge(".chip bdi"), left_edge(".chip b"));
    assert_eq!(evaluate("?shop.zone=7", &is_title_first), "true");
}

#[test]
#[ignore = "needs Chromium"]
fn rates_and_shares_of_labels_are_readable_on_a_small_phone() {
    let labels = ["0 to 9", "10 to 49", "50 to 249", "250 to 999", "1000 to 4999", "5000 or more"];
    let fields = json!([
        { "path": "shop.orders", "type": "count", "accumulates": true },
        { "path": "shop.failures", "type": "count", "accumulates": true, "per": "shop.orders" },
        { "path": "shop.searches", "type": "counts", "accumulates": true, "labels": labels },
    ]);
    let searches: Value = labels.into_iter().map(|label| (label, 10)).collect();
    let shop = json!({ "orders": 100, "failures": 1, "searches": searches });
    let receiver = with_lines(&fields, &[], shop_lines(1..=20, 1..=15, |_, _| ("2026.12.10", shop.clone())));

    let mut browser = Browser::start().unwrap();
    browser.set_screen(360, "light").unwrap();
    let mut evaluate = |path: &str, script: &str| {
        browser.open(&format!("http://{}/{path}", receiver.dashboard)).unwrap();
        browser.evaluate(script).unwrap()
    };

    let smallest_gap = "Math.min(...[...document.querySelectorAll('.rates thead th + th')].map(heading => {
        const [before, own] = [heading.previousElementSibling, heading].map(cell => {
            const text = document.createRange();
            text.selectNodeContents(cell);
            return text.getBoundingClientRect();
        });
        return own.left - before.right;
    }))";
    let gap = evaluate("", smallest_gap).as_f64().unwrap();
    assert!(gap >= 12.0, "{gap} px");

    let hidden_width =
        "(card => card.scrollWidth - card.clientWidth)(document.querySelector('article:has(.by-label)'))";
    assert_eq!(evaluate("fields/shop.searches", hidden_width), 0);
}

#[test]
#[ignore = "needs Chromium"]
fn time_spans_leave_room_for_their_title_and_each_other() {
    let fields = json!([{ "path": "shop.uptime", "type": "time span" }]);
    let mut browser = Browser::start().unwrap();

    for uptime in ["20s", "80s", "45m", "22h", "110d", "900d"] {
        let lines = shop_lines(1..=20, 1..=16, |_, _| ("1.0.0", json!({ "uptime": uptime })));
        let receiver = with_lines(&fields, &[], lines);

        for width in [320, 1280] {
            browser.set_screen(width, "light").unwrap();
            browser.open(&format!("http://{}/", receiver.dashboard)).unwrap();

            let layout = browser.evaluate(UPTIME_LAYOUT).unwrap();
            let expected = json!({ "values": 3, "titleLines": 1, "areApart": true, "fitsCard": true });
            assert_eq!(layout, expected, "{uptime} at {width} px");
        }
    }
}

#[test]
#[ignore = "needs Chromium"]
fn download_menu_hides_when_the_focus_moves_into_the_page() {
    let (receiver, _) = with_fleet(&fleet(20, 3), &[]);
    let mut browser = Browser::start().unwrap();
    browser.open(&format!("http://{}/", receiver.dashboard)).unwrap();
    let is_visible = "document.querySelector('.menu div').checkVisibility()";

    browser.evaluate("document.querySelector('.menu summary').click()").unwrap();
    browser.evaluate("[...document.querySelectorAll('.menu a')].at(-1).focus()").unwrap();
    assert_eq!(browser.evaluate(is_visible).unwrap(), true);

    browser.press(Key::Tab).unwrap();
    assert_eq!(browser.evaluate(is_visible).unwrap(), false);
}

#[test]
#[ignore = "needs Chromium"]
fn header_with_many_filters_covers_neither_the_focus_nor_a_linked_card() {
    let (receiver, _) = with_fleet(&fleet(40, 22), &[]);
    let filters = "version=1.0..&_nodes=1..&_reports=1..&_new=false&_mixed=false&environment.coreCount=1..\
        &_not=environment.os:Windows&_oldest=1.0..&environment.totalMemory=1..";
    let mut browser = Browser::start().unwrap();

    // The links are focused from the last to the first, as with Shift+Tab, so that they enter at the top.
    let covered_links = "[...document.querySelectorAll('main a')].reverse().filter(link => {
        link.focus();
        const header = document.querySelector('body > header').getBoundingClientRect();
        return link == document.activeElement && link.getBoundingClientRect().top < header.bottom;
    }).length";
    let is_card_covered = "document.querySelector(':target').getBoundingClientRect().top
        < document.querySelector('body > header').getBoundingClientRect().bottom";

    for width in [390, 720, 1024, 1920] {
        browser.set_screen(width, "light").unwrap();
        browser.open(&format!("http://{}/?{filters}", receiver.dashboard)).unwrap();
        assert_eq!(browser.evaluate(covered_links).unwrap(), 0, "{width} px");

        browser.open(&format!("http://{}/fields/database.epochNumber~increase?{filters}", receiver.dashboard)).unwrap();
        browser.evaluate("document.body.style.paddingBottom = '100vh'; location.hash = 'by-version'").unwrap();
        assert_eq!(browser.evaluate(is_card_covered).unwrap(), false, "{width} px");
    }

    // Otherwise, the header stays in view.
    browser.open(&format!("http://{}/?{filters}", receiver.dashboard)).unwrap();
    let top = "scrollTo(0, 300); document.querySelector('body > header').getBoundingClientRect().top";
    assert_eq!(browser.evaluate(top).unwrap(), 0);
}
