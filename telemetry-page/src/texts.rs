//! The page's translatable text.

use std::borrow::Cow;
use std::time::SystemTime;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use telemetry_core::Product;

type Text = Cow<'static, str>;

/// The text shown on the page. Override the fields you need, and fill in the rest from [`Texts::english`]:
///
/// ```
/// use telemetry_core::Product;
/// use telemetry_page::Texts;
///
/// fn texts(product: &Product) -> Texts {
///     Texts { title: "Nutzungsberichte".into(), switch_off: "Ausschalten".into(), ..Texts::english(product) }
/// }
/// ```
///
/// Field descriptions and the reasons why a report wasn't sent are always in English.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the English texts say what each one is for")]
pub struct Texts {
    /// The language code, such as `en`.
    pub language: Text,
    pub title: Text,
    pub introduction: Text,
    pub on: Text,
    /// The text before the time of the last report.
    pub last: Text,
    /// The text before the time of the next report.
    pub next: Text,
    pub off: Text,
    pub off_details: Text,
    pub undecided: Text,
    /// The text shown if the saved choice can't be read.
    pub unreadable: Text,
    /// The text after the reason why reports are off, if the page can't turn them on.
    pub fixed: Text,
    pub switch_on: Text,
    pub switch_off: Text,
    pub report: Text,
    /// The text before the receiver's URL.
    pub report_sent_to: Text,
    pub report_not_sent: Text,
    pub fields: Text,
    /// The text before a field's possible labels.
    pub one_of: Text,
    /// The note on a field that counts events since the last report.
    pub accumulates: Text,
    pub history: Text,
    pub history_empty: Text,
    /// The function that formats a report's time in your users' time zone and preferred format.
    pub time: fn(SystemTime) -> String,
}

impl Texts {
    /// Returns the default English text, with times in UTC.
    #[must_use]
    pub fn english(product: &Product) -> Self {
        let name = product.name;
        let company = company(product);

        Self {
            language: "en".into(),
            title: "Usage reports".into(),
            introduction: format!(
                "Once a day, {name} sends a usage report to {company} to help improve the product. \
                 Reports contain no names, addresses or user content."
            )
            .into(),
            on: "Reports are on".into(),
            last: "Last report:".into(),
            next: "Next report:".into(),
            off: "Reports are off".into(),
            off_details: "They are still written to this server's log.".into(),
            undecided: "Nothing will be sent until you choose.".into(),
            unreadable: "The saved setting can't be read. Please choose again.".into(),
            fixed: "This can't be changed here.".into(),
            switch_on: "Turn on".into(),
            switch_off: "Turn off".into(),
            report: "Report preview".into(),
            report_sent_to: "If a report were due now, this exact text would be sent to".into(),
            report_not_sent: "This is exactly what a report contains. It won't be sent.".into(),
            fields: "What is collected and why".into(),
            one_of: "Possible values:".into(),
            accumulates: "Counted since the last report.".into(),
            history: "Recent reports".into(),
            history_empty: "No reports since this server started.".into(),
            time: format_utc,
        }
    }
}

/// The text shown next to the identifiers of earlier reports.
#[derive(Clone, Debug)]
pub(crate) struct Deletion {
    /// Instructions for having those reports deleted.
    pub(crate) explanation: Cow<'static, str>,
    /// The label of the button that deletes the identifiers from this server.
    pub(crate) button: Cow<'static, str>,
}

impl Deletion {
    pub(crate) fn english(product: &Product) -> Self {
        let separator = if product.page.is_empty() { "" } else { ": " };

        // The identifier is kept after any attempt to send, because a report can arrive even if its attempt fails.
        let explanation = format!(
            "If any reports were delivered, they contain this identifier. To have them deleted, send it to {}{separator}{}",
            company(product).trim_end_matches('.'),
            product.page
        );
        Self {
            explanation: explanation.into(),
            button: "Delete this identifier from this server (a deletion request needs it)".into(),
        }
    }
}

/// Returns the name for the server that receives the reports, such as "Acme Ltd's server".
pub(crate) fn receiver(product: &Product) -> String {
    let owner = if product.company.is_empty() { "the vendor" } else { product.company };
    format!("{owner}'s server")
}

/// Returns the company name, or a generic fallback if the product has none.
fn company(product: &Product) -> &'static str {
    if product.company.is_empty() { "its developers" } else { product.company }
}

/// Formats a time as `today at 14:02 UTC` or `17 December, 14:02 UTC`.
fn format_utc(time: SystemTime) -> String {
    format_relative(time.try_into().unwrap_or(Timestamp::MAX), Timestamp::now())
}

fn format_relative(time: Timestamp, now: Timestamp) -> String {
    let time = time.to_zoned_datetime(TimeZone::UTC);
    let now = now.to_zoned_datetime(TimeZone::UTC);

    let day = match time.date().duration_since(now.date()).as_hours() / 24 {
        -1 => "yesterday at",
        0 => "today at",
        1 => "tomorrow at",
        _ => "%-d %B,",
    };
    time.strftime(&format!("{day} %H:%M UTC")).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_within_a_day_are_shown_as_yesterday_today_or_tomorrow() {
        let now = Timestamp::UNIX_EPOCH;
        let in_hours = |hours: i64| format_relative(Timestamp::from_second(hours * 3600).unwrap(), now);

        assert_eq!(in_hours(-30), "30 December, 18:00 UTC");
        assert_eq!(in_hours(-2), "yesterday at 22:00 UTC");
        assert_eq!(in_hours(23), "today at 23:00 UTC");
        assert_eq!(in_hours(25), "tomorrow at 01:00 UTC");
        assert_eq!(in_hours(50), "3 January, 02:00 UTC");
    }
}
