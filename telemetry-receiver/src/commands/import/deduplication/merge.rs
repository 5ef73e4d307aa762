//! Finds the reports that are in several files of one command, such as overlapping dumps.
//!
//! Unlike stored rows, these are paired only if their times are near. Otherwise, a collector's hourly files would lose
//! all equal reports after the first hour.

use super::fingerprint::{Fingerprint, Partner, Sender, ShortHash};
use super::index::{Candidate, Index};

/// Returns, for each report, the report in an earlier file that it repeats. That one gains any identifier that it lacks.
pub(super) fn merge_files(reports: &mut [Fingerprint]) -> Vec<Option<Partner>> {
    let mut partners = vec![None; reports.len()];
    let file_lengths: Vec<_> = reports.chunk_by(|one, other| one.file == other.file).map(<[_]>::len).collect();
    if file_lengths.len() == 1 {
        return partners;
    }

    let mut earlier = EarlierReports { by_sender: Index::new([]), by_content: Index::new([]) };
    let mut start = 0;
    for length in file_lengths {
        let file = start..start + length;
        start = file.end;
        earlier.pair(&reports[file.clone()], reports, &mut partners);

        // The next file can repeat this file's new reports, and also the ones that this file has repeated.
        for position in file {
            let report = reports[position];
            if let Some(Partner::EarlierReport(original)) = partners[position] {
                add_identifiers(&mut reports[original], &report);
                earlier.insert(&reports[original]);
            } else {
                earlier.insert(&report);
            }
        }
    }
    partners
}

/// The distinct reports of the earlier files that the current file hasn't repeated yet.
struct EarlierReports {
    by_sender: Index<(ShortHash, Sender)>,
    by_content: Index<ShortHash>,
}

impl EarlierReports {
    /// Pairs one file's reports: first those with equal identifiers, and then those that lack one in either file.
    fn pair(&mut self, file: &[Fingerprint], reports: &[Fingerprint], partners: &mut [Option<Partner>]) {
        let mut in_time_order: Vec<_> = file.iter().collect();
        in_time_order.sort_by_key(|report| report.time);

        let mut unpaired = Vec::new();
        for report in in_time_order {
            if let Some(original) = self.by_sender.take_near((report.content, report.sender), report.time, |_| true) {
                self.by_content.remove(by_content(&reports[original]));
                partners[report.position] = Some(Partner::EarlierReport(original));
            } else {
                unpaired.push(report);
            }
        }

        for report in unpaired {
            let fits = |original: usize| !reports[original].sender.differs_from(report.sender);
            if let Some(original) = self.by_content.take_near(report.content, report.time, fits) {
                self.by_sender.remove(by_sender(&reports[original]));
                partners[report.position] = Some(Partner::EarlierReport(original));
            }
        }
    }

    fn insert(&mut self, report: &Fingerprint) {
        self.by_sender.insert(by_sender(report));
        self.by_content.insert(by_content(report));
    }
}

fn by_sender(report: &Fingerprint) -> Candidate<(ShortHash, Sender)> {
    Candidate { group: (report.content, report.sender), time: report.time, position: report.position }
}

fn by_content(report: &Fingerprint) -> Candidate<ShortHash> {
    Candidate { group: report.content, time: report.time, position: report.position }
}

/// Completes a report from a file without the identifier's column, so that it can't also pass for another sender's.
fn add_identifiers(original: &mut Fingerprint, repeated: &Fingerprint) {
    original.sender.installation = original.sender.installation.or(repeated.sender.installation);
    original.sender.node = original.sender.node.or(repeated.sender.node);
    original.has_installation_column |= repeated.has_installation_column;
}
