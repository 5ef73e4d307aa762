//! Places each band's name inside a stacked chart.
//!
//! The same SVG serves every screen, so labels are kept apart for the narrowest one. Positions and sizes are percentages
//! of the chart's width and height.

use maud::{Output, ToHtml, html};

use crate::dashboard::page::{Point, RANGE_SEPARATOR, Series};

/// A band must be thick enough for its label across 1/20 of the chart's width, on each side of the label's centre.
const REACH_SHARE: usize = 20;

const LINE_HEIGHT: f64 = 100.0 / 19.0;

/// The average width of a character in a version, on a phone.
const CHARACTER_WIDTH: f64 = 2.5;

/// How far a label can reach beyond the chart's sides before a phone cuts it off.
const MAX_OVERHANG: f64 = 3.0;

pub(super) struct BandLabel<'a> {
    /// A range of releases takes two lines, so that it is no wider than a single release.
    lines: Vec<&'a str>,
    x: f64,
    y: f64,
}

impl<'a> BandLabel<'a> {
    /// Places a band's name where the band is thickest, or returns `None` if there is no room beside the `placed` labels.
    ///
    /// `edge` is the band's upper edge on each day, and `top` the maximum of the y-axis.
    pub(super) fn place(series: &'a Series, edge: &[Option<f64>], top: f64, placed: &[Self]) -> Option<Self> {
        let width = edge.len() - 1;
        let reach = (width / REACH_SHARE).max(1);
        let upper = |index: usize| edge[index].unwrap_or_default();
        let lower = |index: usize| upper(index) - series.points[index].map_or(0.0, Point::height);

        let candidates = (reach..=width - reach).filter_map(|centre| {
            let around = centre - reach..=centre + reach;
            let floor = around.clone().map(lower).fold(0.0, f64::max);
            let room = around.map(upper).fold(top, f64::min) - floor;

            let label = Self {
                lines: series.name.split_inclusive(RANGE_SEPARATOR).collect(),
                x: 100.0 * centre as f64 / width as f64,
                y: 100.0 - 100.0 * (floor + room / 2.0) / top,
            };
            let fits = 100.0 * room / top > label.height() && label.overhang() <= MAX_OVERHANG;
            let is_free = !placed.iter().any(|other| label.overlaps(other));
            (fits && is_free).then_some((room, label))
        });
        candidates.max_by(|(one, _), (other, _)| one.total_cmp(other)).map(|(_, label)| label)
    }

    fn overlaps(&self, other: &Self) -> bool {
        (self.x - other.x).abs() < f64::midpoint(self.width(), other.width())
            && (self.y - other.y).abs() < f64::midpoint(self.height(), other.height())
    }

    fn overhang(&self) -> f64 {
        self.width() / 2.0 - self.x.min(100.0 - self.x)
    }

    fn width(&self) -> f64 {
        let longest = self.lines.iter().map(|line| line.chars().count()).max().unwrap_or_default();
        longest as f64 * CHARACTER_WIDTH
    }

    fn height(&self) -> f64 {
        self.lines.len() as f64 * LINE_HEIGHT
    }
}

impl ToHtml for BandLabel<'_> {
    fn append_html_to(&self, output: &mut Output) {
        let x = format!("{:.1}%", self.x);
        let y = format!("{:.1}%", self.y);
        output.push(html! {
            @if let [first, second] = self.lines[..] {
                text x=(x) y=(y) dy="-.6em" { (first) }
                text x=(x) y=(y) dy=".6em" { (second) }
            } @else {
                text x=(x) y=(y) { (self.lines.concat()) }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::page::Colour;

    /// Returns a band that fills the chart on 11 of its 101 days, which is just wide enough for a label.
    fn band(name: &str, first_day: usize) -> (Series, Vec<Option<f64>>) {
        let height = |day| Some(if (first_day..first_day + 11).contains(&day) { 10.0 } else { 0.0 });
        let edge: Vec<_> = (0..=100).map(height).collect();
        let points = edge.iter().map(|height| height.map(Point::Amount)).collect();
        (Series { name: name.to_owned(), colour: Colour::Grey, points }, edge)
    }

    #[test]
    fn long_label_is_left_to_the_legend_if_it_would_overlap_its_neighbour_on_a_phone() {
        let both_fit = |names: [&str; 2]| {
            let (left, left_edge) = band(names[0], 20);
            let (right, right_edge) = band(names[1], 31);
            let placed = [BandLabel::place(&left, &left_edge, 10.0, &[]).unwrap()];
            BandLabel::place(&right, &right_edge, 10.0, &placed).is_some()
        };

        assert!(both_fit(["3.1", "3.2"]));
        assert!(!both_fit(["0.4.9.5", "0.4.9.6"]));
    }

    #[test]
    fn long_label_is_left_to_the_legend_if_a_phone_would_cut_it_off() {
        let fits_at_the_edge = |name| {
            let (series, edge) = band(name, 90);
            BandLabel::place(&series, &edge, 10.0, &[]).is_some()
        };

        assert!(fits_at_the_edge("3.2"));
        assert!(!fits_at_the_edge("0.4.9.11"));
    }
}
