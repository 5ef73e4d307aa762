//! Extracts text, numbers and links from the dashboard's HTML.
#![allow(clippy::unwrap_used, reason = "a panic fails the calling test")]

use std::str::FromStr;

use scraper::{ElementRef, Html, Selector};

/// A page of the receiver's dashboard.
#[derive(Debug)]
pub struct DashboardPage {
    /// The page's path and query, such as `/fields/version?period=30d`.
    pub url: String,
    html: Html,
}

/// A link on a [`DashboardPage`].
#[derive(Debug)]
pub struct Link {
    /// The visible text.
    pub text: String,
    /// The target's absolute path and query, such as `/?version=26.1`.
    pub url: String,
}

/// A headline figure on a [`DashboardPage`].
#[derive(Debug)]
pub struct Figure {
    /// The figure's absolute value.
    pub number: f64,
    /// The figure's full text, including its label and captions.
    pub text: String,
}

impl DashboardPage {
    /// Parses the HTML that was served at `url`.
    pub fn parse(url: &str, html: &str) -> Self {
        Self { url: url.to_owned(), html: Html::parse_document(html) }
    }

    /// Returns all text, with whitespace collapsed.
    pub fn text(&self) -> String {
        self.texts("body").concat()
    }

    /// Returns the text of each element that matches a CSS selector.
    pub fn texts(&self, selector: &str) -> Vec<String> {
        select(self.html.root_element(), selector).into_iter().map(normalized_text).collect()
    }

    /// Returns an attribute of each element that matches a CSS selector.
    pub fn attributes(&self, selector: &str, name: &str) -> Vec<&str> {
        select(self.html.root_element(), selector).into_iter().filter_map(|element| element.attr(name)).collect()
    }

    /// Returns the tooltip of each day of each chart, with whitespace collapsed.
    pub fn tooltips(&self) -> Vec<String> {
        let tooltips = self.attributes(".days i", "data-tip");
        tooltips.iter().map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
    }

    /// Returns the number of the headline figure whose label starts with `name`.
    #[track_caller]
    pub fn number(&self, name: &str) -> String {
        normalized_text(select(self.figure_element(name), "strong")[0])
    }

    /// Like [`Self::number`], followed by the notes beside and below the number.
    #[track_caller]
    pub fn figure(&self, name: &str) -> String {
        let parts = self.figure_element(name).child_elements().skip(1);
        parts.map(normalized_text).collect::<Vec<_>>().join(" | ")
    }

    /// Returns the first figure whose label starts with `name`, if the page has one. It must show a number.
    pub fn find_figure(&self, name: &str) -> Option<Figure> {
        let text = self.texts(".figure").into_iter().find(|text| text.starts_with(name))?;
        let number = leading_number(self.number(name).trim_start_matches(['+', '−']));
        assert!(number.is_some(), "{}: {text:?} has no number", self.url);
        Some(Figure { number: number?, text })
    }

    /// Returns a value's "Ever used", "Stopped using" and "No longer reported" counts. A column that is left out has 0.
    pub fn history_of(&self, value: &str) -> Option<[usize; 3]> {
        let mut rows = select(self.html.root_element(), "table.history tbody tr").into_iter();
        let row = rows.find(|row| normalized_text(select(*row, "th")[0]).eq_ignore_ascii_case(value))?;

        let headings = self.texts("table.history thead tr > *");
        let count = |column: &str| {
            let index = headings.iter().position(|heading| heading == column)?;
            Some(leading_number(&normalized_text(row.child_elements().nth(index).unwrap())).unwrap())
        };
        Some(["Ever used", "Stopped using", "No longer reported"].map(|column| count(column).unwrap_or(0)))
    }

    /// Returns the rows of all cards whose heading starts with `title`, such as `Debian | 12 40%`.
    pub fn rows(&self, title: &str) -> Vec<String> {
        let mut cards = select(self.html.root_element(), "article");
        cards.retain(|card| select(*card, "h2").into_iter().any(|heading| normalized_text(heading).starts_with(title)));

        let cells = |row: ElementRef<'_>| {
            let cells = row.child_elements().map(normalized_text).filter(|text| !text.is_empty());
            cells.collect::<Vec<_>>().join(" | ")
        };
        cards.into_iter().flat_map(|card| select(card, "tbody tr")).map(cells).collect()
    }

    /// Returns the cells that follow the row heading `name`.
    #[track_caller]
    pub fn row(&self, title: &str, name: &str) -> String {
        let rows = self.rows(title);
        let row = rows.iter().find_map(|row| row.strip_prefix(name)?.strip_prefix(" | "));
        assert!(row.is_some(), "{}: {title} has no row {name}: {rows:#?}", self.url);
        row.unwrap().to_owned()
    }

    /// Like [`Self::row`], but returns the counts without their percentages.
    #[track_caller]
    pub fn counts(&self, title: &str, name: &str) -> Vec<usize> {
        self.row(title, name).split(" | ").filter_map(leading_number).collect()
    }

    /// Returns all links, and asserts that they are relative.
    pub fn links(&self) -> Vec<Link> {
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
            Link { text: normalized_text(element), url }
        };
        select(self.html.root_element(), "[href]").into_iter().map(link).collect()
    }

    #[track_caller]
    fn figure_element(&self, name: &str) -> ElementRef<'_> {
        let figures = select(self.html.root_element(), ".figure");
        let figure = figures.into_iter().find(|figure| normalized_text(*figure).starts_with(name));
        assert!(figure.is_some(), "{} has no figure {name}: {}", self.url, self.text());
        figure.unwrap()
    }
}

impl Link {
    /// Returns the number of installations that the link's text shows, if it shows one.
    pub fn count(&self) -> Option<usize> {
        let is_count = !self.text.contains(' ') || self.text.contains("installation");
        if is_count { leading_number(self.text.trim_start_matches('−')) } else { None }
    }
}

fn select<'a>(parent: ElementRef<'a>, selector: &str) -> Vec<ElementRef<'a>> {
    parent.select(&Selector::parse(selector).unwrap()).collect()
}

fn normalized_text(element: ElementRef<'_>) -> String {
    let parts: Vec<_> = element.text().flat_map(str::split_whitespace).collect();
    parts.join(" ").replace(" :", ":").replace(" ,", ",")
}

fn leading_number<T: FromStr>(text: &str) -> Option<T> {
    text.split(' ').next()?.replace(',', "").parse().ok()
}
