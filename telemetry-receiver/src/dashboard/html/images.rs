//! The dashboard's favicon and README badge.

use maud::{Html, html};

pub(crate) const ICON: &str = r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><path fill="#3465d1" d="M1 9h4v6H1zM6 1h4v14H6zM11 5h4v10h-4z"/></svg>"##;

/// Renders a badge with a noun such as `installations` on the left, and a count such as `1,190` on the right.
pub(crate) fn badge(noun: &str, count: &str) -> Html {
    // A character is 7 pixels wide on average.
    let width = |text: &str| text.chars().count() * 7 + 12;
    let left = width(noun);
    let right = width(count);

    html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(left + right) height="20" role="img" aria-label={ (count) " " (noun) } {
            rect width=(left + right) height="20" rx="3" fill="#2b6c99" {}
            path fill="#4a525b" d={ "M3 0h" (left - 3) "v20H3a3 3 0 0 1-3-3V3a3 3 0 0 1 3-3z" } {}
            g fill="#fff" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11" {
                text x=(left / 2) y="14" text-anchor="middle" { (noun) }
                text x=(left + right / 2) y="14" text-anchor="middle" { (count) }
            }
        }
    }
}
