//! A page of the dashboard, as a visitor reads it.

use scraper::{ElementRef, Html, Selector};

use crate::support::Receiver;

pub(crate) struct Page {
    html: Html,
    /// Such as `/fields/version?period=30d`.
    url: String,
}

pub(crate) struct Link {
    pub(crate) text: String,
    /// From the root, such as `/?version=26.1`.
    pub(crate) url: String,
}

impl Page {
    #[track_caller]
    pub(crate) fn open(receiver: &Receiver, url: &str) -> Self {
        // On a busy machine, the overview needs several requests. Each one compares at least one more counter.
        let mut reply = receiver.get(url);
        while reply.body.contains("not compared yet") {
            reply = receiver.get(url);
        }

        assert_eq!(reply.status, 200, "{url}: {}", text(&reply.body));
        Self { html: Html::parse_document(&reply.body), url: url.to_owned() }
    }

    pub(crate) fn text(&self) -> String {
        self.texts("body").concat()
    }

    /// The text of each element that a CSS selector finds.
    pub(crate) fn texts(&self, selector: &str) -> Vec<String> {
        select(self.html.root_element(), selector).into_iter().map(words).collect()
    }

    /// An attribute of each element that a CSS selector finds.
    pub(crate) fn attributes(&self, selector: &str, name: &str) -> Vec<&str> {
        select(self.html.root_element(), selector).into_iter().filter_map(|element| element.attr(name)).collect()
    }

    /// The large number whose name begins like this.
    #[track_caller]
    pub(crate) fn number(&self, name: &str) -> String {
        words(select(self.figure_element(name), "strong")[0])
    }

    /// The same with all that stands beside and below it.
    #[track_caller]
    pub(crate) fn figure(&self, name: &str) -> String {
        let parts = self.figure_element(name).child_elements().skip(1);
        parts.map(words).collect::<Vec<_>>().join(" | ")
    }

    /// The rows of the card whose title begins like this, such as `Debian | 12 40%`. Empty without such a card.
    pub(crate) fn rows(&self, title: &str) -> Vec<String> {
        let mut cards = select(self.html.root_element(), "article");
        cards.retain(|card| select(*card, "h2").into_iter().any(|heading| words(heading).starts_with(title)));

        let cells = |row: ElementRef<'_>| {
            let cells = row.child_elements().map(words).filter(|text| !text.is_empty());
            cells.collect::<Vec<_>>().join(" | ")
        };
        cards.into_iter().flat_map(|card| select(card, "tbody tr")).map(cells).collect()
    }

    /// The cells behind the name of a row.
    #[track_caller]
    pub(crate) fn row(&self, title: &str, name: &str) -> String {
        let rows = self.rows(title);
        let row = rows.iter().find_map(|row| row.strip_prefix(name)?.strip_prefix(" | "));
        assert!(row.is_some(), "{}: {title} has no row {name}: {rows:#?}", self.url);
        row.unwrap().to_owned()
    }

    /// The same with only the counts, without their shares.
    #[track_caller]
    pub(crate) fn counts(&self, title: &str, name: &str) -> Vec<usize> {
        self.row(title, name).split(" | ").filter_map(leading_number).collect()
    }

    pub(crate) fn links(&self) -> Vec<Link> {
        let path = self.url.split('?').next().unwrap();
        let (folder, _) = path.rsplit_once('/').unwrap();

        let link = |element: ElementRef<'_>| {
            // A browser doesn't send the fragment.
            let href = element.attr("href").unwrap().split('#').next().unwrap();
            assert!(!href.starts_with('/') && !href.contains("://"), "{href} would not work behind a proxy");
            let url = match href.strip_prefix("../") {
                Some(rest) => format!("/{rest}"),
                None if href.starts_with('?') => format!("{path}{href}"),
                None => format!("{folder}/{href}"),
            };
            Link { text: words(element), url }
        };
        select(self.html.root_element(), "[href]").into_iter().map(link).collect()
    }

    /// Checks that each number with a link leads to that many installations, and that there are at least `least` of them.
    #[track_caller]
    pub(crate) fn check_links(&self, receiver: &Receiver, least: usize) {
        let mut checked = 0;
        for link in self.links() {
            let is_count = !link.text.contains(' ') || link.text.contains("installation");
            let (Some(count), Some(filter), true) =
                (leading_number(link.text.trim_start_matches('−')), link.url.strip_prefix("/?"), is_count)
            else {
                continue;
            };

            // Only the last day is compared, so download fewer days, unless the filter depends on the period.
            let needs_period = filter.split('&').any(|name| name.starts_with('_') || name.starts_with("period="));
            let period = if needs_period { "" } else { "&period=30d" };

            let days = receiver.get(&format!("/api/v1/installations.json?{filter}{period}")).json();
            assert_eq!(days.as_array().unwrap().last().unwrap()["active"], count, "{} leads to {filter}", self.url);
            checked += 1;
        }
        assert!(checked >= least, "{} has only {checked} numbers with links", self.url);
    }

    #[track_caller]
    fn figure_element(&self, name: &str) -> ElementRef<'_> {
        let figures = select(self.html.root_element(), ".figure");
        let figure = figures.into_iter().find(|figure| words(*figure).starts_with(name));
        assert!(figure.is_some(), "{} has no figure {name}: {}", self.url, self.text());
        figure.unwrap()
    }
}

/// All text of a page, with one space between its parts.
pub(crate) fn text(html: &str) -> String {
    words(select(Html::parse_document(html).root_element(), "body")[0])
}

fn select<'a>(parent: ElementRef<'a>, selector: &str) -> Vec<ElementRef<'a>> {
    parent.select(&Selector::parse(selector).unwrap()).collect()
}

fn words(element: ElementRef<'_>) -> String {
    let words: Vec<_> = element.text().flat_map(str::split_whitespace).collect();
    words.join(" ").replace(" :", ":").replace(" ,", ",")
}

fn leading_number(text: &str) -> Option<usize> {
    text.split(' ').next()?.replace(',', "").parse().ok()
}
