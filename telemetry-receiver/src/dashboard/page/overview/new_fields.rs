//! "New fields": the card for reported fields that are missing from the catalogue.

use std::path::Path;

use crate::catalogue::Catalogue;
use crate::dashboard::audience::Audience;
use crate::dashboard::format::posix_quoted;
use crate::dashboard::query::Query;
use crate::dashboard::query::timeline::Counted;
use crate::draft::{Guess, Line};
use crate::values::field_path::{self, ANY_KEY};

/// Advice on reported fields that are missing from the catalogue.
#[derive(Clone, Debug)]
pub(crate) enum NewFields {
    /// Lines to add to the catalogue, and the fields that need a decision instead. One of the two can be empty.
    List { advice: String, lines: String, text_fields: Vec<TextField> },
    /// A command that generates a catalogue from a file of reports. This is the fallback without identifiers, because
    /// the receiver stores an unknown field's name only once several distinct installations have sent it.
    Command(String),
}

/// A new field whose values or keys are text.
#[derive(Clone, Debug)]
pub(crate) struct TextField {
    pub(crate) path: String,
    /// The name of the type that would store it.
    pub(crate) kind: &'static str,
}

impl NewFields {
    /// Returns `None` if no fields are missing, or on a public dashboard, because senders control these names.
    pub(super) async fn read(query: &Query<'_>, file: Option<&Path>) -> sqlx::Result<Option<Self>> {
        if query.audience == Audience::Public {
            return Ok(None);
        }
        let unknown = query.unknown_fields().await?;

        let mut fields: Vec<_> =
            unknown.known().filter(|(path, _)| query.catalogue.matching_field(path).is_none()).collect();
        fields.retain(|(path, guess)| !is_text_beside_declared_fields(query.catalogue, path, guess));
        fields.sort_unstable();
        if !fields.is_empty() {
            return Ok(Some(Self::list(&fields, &where_to_add(query.catalogue, file))));
        }

        if query.timeline.counted == Counted::Reports && unknown.has_unidentified(query.timeline.last) {
            if query.catalogue.is_from_database {
                let extend = catalogue_command(Some(Path::new("stored.json")));
                return Ok(Some(Self::Command(format!(
                    "telemetry-receiver catalogue --stored > stored.json\n{extend}"
                ))));
            }
            return Ok(Some(Self::Command(catalogue_command(file.filter(|file| file.exists())))));
        }
        Ok(None)
    }

    /// Separates the text fields from the lines to paste.
    ///
    /// The receiver keeps no unknown values, so it can't tell a label from a customer's name. Neither answer is safe to
    /// paste: an open label would put names in the permanent totals, and `ignored` would drop an ordinary label for good.
    fn list(fields: &[(&str, &Guess)], where_to_add: &str) -> Self {
        let mut lines = Vec::new();
        let mut text_fields = Vec::new();
        for (path, guess) in fields {
            let line = Line::new(path, guess);
            if matches!(guess, Guess::Label(_) | Guess::Counts(_)) {
                text_fields.push(TextField { path: line.path().to_owned(), kind: line.kind().name() });
            } else {
                lines.push(line);
            }
        }
        lines.sort_by_key(Line::is_ignored);

        let advice = format!(
            "These fields are sent by three or more installations, but aren't in the catalogue. {where_to_add} \
             If your server generates its fields file, use the latest one instead, because it also has the units, \
             counters and labels."
        );
        Self::List { advice, lines: lines.iter().map(|line| format!("{line},\n")).collect(), text_fields }
    }
}

/// Returns `true` for a label such as `settings.*`, if the catalogue declares other fields of that object. Whether it is
/// stored or ignored, that wildcard would swallow every field that a later release adds there.
fn is_text_beside_declared_fields(catalogue: &Catalogue, path: &str, guess: &Guess) -> bool {
    let Some(object) = field_path::without_final_items(path).strip_suffix(ANY_KEY) else { return false };

    matches!(guess, Guess::Label(_)) && catalogue.fields().iter().any(|field| field.path.starts_with(object))
}

/// Explains where the lines for new fields belong.
fn where_to_add(catalogue: &Catalogue, file: Option<&Path>) -> String {
    match file {
        // A new file would replace the stored catalogue, so it must start as a copy of that.
        _ if catalogue.is_from_database => format!(
            "This receiver uses the database's catalogue. To store them, start from the output of \
            telemetry-receiver catalogue --stored: add their lines to its end, and save it {}.",
            file.map_or("in a file for --catalogue".to_owned(), |file| format!("as {}", file.display()))
        ),
        Some(file) => format!("To start storing them, add their lines to the end of {}.", file.display()),
        None => "To store them, save their lines in a file and start the receiver with --catalogue FILE.".to_owned(),
    }
}

fn catalogue_command(catalogue: Option<&Path>) -> String {
    let option = match catalogue {
        // `cmd.exe` has no single quotes, and a Windows path can't contain a double quote.
        Some(file) if cfg!(windows) => format!(" --catalogue \"{}\"", file.display()),
        Some(file) => format!(" --catalogue {}", posix_quoted(file)),
        None => String::new(),
    };
    format!("telemetry-receiver catalogue reports.jsonl{option} > new-catalogue.json")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn catalogue_command_quotes_its_path_for_the_platform() {
        let command = catalogue_command(Some(Path::new("Orbit's fields.json")));

        let path = if cfg!(windows) { r#""Orbit's fields.json""# } else { r"'Orbit'\''s fields.json'" };
        assert_eq!(
            command,
            format!("telemetry-receiver catalogue reports.jsonl --catalogue {path} > new-catalogue.json")
        );
    }
}
