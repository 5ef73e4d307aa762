//! Files with reports, as programs write them and people save them.

mod entry;
mod json;
mod table;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::{Path, PathBuf};

use encoding_rs::{UTF_8, WINDOWS_1252};
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::MultiGzDecoder;
use serde_json::{Map, Value};

pub(crate) use self::entry::{Entry, Format};
use crate::catalogue::Catalogue;
use crate::files::terminal::{Failure, quantity};
use crate::files::{GZIP, is_standard, packing_problem};
use crate::system;

pub(crate) type Object = Map<String, Value>;

/// A line of a file with its number: an object, or what is wrong there.
type Line = (usize, Result<Object, String>);

/// So many unreadable lines are listed.
const LISTED: usize = 2;

/// Files with reports in the same format.
#[derive(Debug)]
pub(crate) struct Files {
    files: Vec<(PathBuf, File)>,
    format: Format,
}

impl Files {
    pub(crate) fn open(paths: &[PathBuf], format: Format) -> Result<Self, Failure> {
        let open = |path: &PathBuf| Ok((path.clone(), open(path).map_err(|cause| unreadable(path, &cause))?));
        Ok(Self { files: paths.iter().map(open).collect::<Result<_, Failure>>()?, format })
    }

    /// Calls back for each report. The catalogue tells how the columns of tables are spelled. Returns a note for the user about
    /// broken lines, and fails if all are broken.
    pub(crate) fn each(
        &self,
        catalogue: &Catalogue,
        mut each: impl FnMut(Entry) -> Result<(), Failure>,
    ) -> Result<Option<String>, Failure> {
        let (mut broken, mut first, mut is_any_read) = (0, Vec::<String>::new(), false);
        for (number, (path, file)) in (1..).zip(&self.files) {
            for line in self.lines(file, catalogue).map_err(|cause| unreadable(path, &cause))? {
                let (line, object) = line.map_err(|cause| unreadable(path, &cause))?;
                match object.and_then(|object| self.format.entry(object)) {
                    Ok(Some(entry)) => {
                        is_any_read = true;
                        each(Entry { file: number, ..entry })?;
                    }
                    Ok(None) => {}
                    Err(problem) => {
                        broken += 1;
                        if first.len() < LISTED && !first.iter().any(|known| known.ends_with(&problem)) {
                            first.push(format!("line {line} of {}: {problem}", path.display()));
                        }
                    }
                }
            }
        }
        let note = || format!("Skipped {}: {}", quantity(broken, "unreadable line"), first.join("; "));
        if broken > 0 && !is_any_read { Err(first.join("\n").into()) } else { Ok((broken > 0).then(note)) }
    }

    fn lines<'a>(
        &'a self,
        file: &'a File,
        catalogue: &'a Catalogue,
    ) -> io::Result<Box<dyn Iterator<Item = io::Result<Line>> + 'a>> {
        let (start, text) = peek(read_text(file)?)?;
        let mut lines = start.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        let first = lines.find(|line| !line.is_empty() && !line.starts_with(b"//") && !line.starts_with(b"#"));
        if matches!(first.and_then(<[u8]>::first), None | Some(b'{' | b'[')) {
            Ok(Box::new(json::lines(text)))
        } else if self.format == Format::Export {
            Err(io::Error::other(entry::NO_EXPORT))
        } else {
            Ok(Box::new(table::lines(&String::from_utf8_lossy(&start), text, &self.format, catalogue)?))
        }
    }
}

fn unreadable(path: &Path, cause: &io::Error) -> Failure {
    format!("can't read {}: {cause}", path.display()).into()
}

fn open(path: &Path) -> io::Result<File> {
    if is_standard(path) { system::standard_input() } else { File::open(path) }
}

const BUFFER: usize = 1 << 16;

/// The beginning of a file that tells its form, in bytes.
const SAMPLE: u64 = 1 << 20;

/// How files begin that are not read.
const OTHERS: [(&[u8], &str); 9] = [
    (b"PK\x03\x04", "is a workbook or a zip archive: save the sheet as CSV, or unpack the archive"),
    (b"SQLite format 3\0", SQLITE),
    (b"PRAGMA foreign_keys", SQLITE),
    (b"PAR1", "is a Parquet file: write it as CSV, such as with `duckdb -csv -c \"SELECT * FROM 'FILE'\"`"),
    (b"PGDMP", DUMP),
    (b"--", DUMP),
    (b"/*", DUMP),
    (b"<", "is HTML or XML: write it as CSV"),
    (b"-[ RECORD", "has a line for each value: write it with `psql --csv`"),
];

const SQLITE: &str = "is an SQLite database: write its table with `sqlite3 -csv -header FILE 'SELECT * FROM TABLE'`";

const DUMP: &str = "is a dump of a database: write the table with `psql --csv --command 'SELECT * FROM TABLE'`, or with `mysql --batch --execute 'SELECT * FROM TABLE'`";

/// Reads a file from where it is. Invalid characters become `U+FFFD`.
fn read_text<'a>(file: impl Read + 'a) -> io::Result<Box<dyn BufRead + 'a>> {
    let (start, file) = peek(BufReader::with_capacity(BUFFER, file))?;
    let unpacked: Box<dyn BufRead> = match start.starts_with(GZIP) {
        true => Box::new(BufReader::with_capacity(BUFFER, MultiGzDecoder::new(file))),
        false => Box::new(file),
    };
    let (start, text) = peek(unpacked)?;
    let other = OTHERS.iter().find(|(bytes, _)| start.starts_with(bytes)).map(|(_, problem)| *problem);
    if let Some(problem) = other.or_else(|| packing_problem(&start)) {
        return Err(io::Error::other(format!("it {problem}")));
    }
    let mut decoder = DecodeReaderBytesBuilder::new();
    // UTF-16 has a byte order mark, which wins.
    decoder.encoding(Some(if is_windows_1252(&start) { WINDOWS_1252 } else { UTF_8 })).bom_override(true);
    let decoder = decoder.build_with_buffer(text, vec![0; BUFFER])?;
    Ok(Box::new(BufReader::with_capacity(BUFFER, decoder)))
}

/// Returns the beginning of a text, and the whole text.
fn peek<R: BufRead>(mut text: R) -> io::Result<(Vec<u8>, impl BufRead + use<R>)> {
    let mut start = Vec::new();
    text.by_ref().take(SAMPLE).read_to_end(&mut start)?;
    Ok((start.clone(), Cursor::new(start).chain(text)))
}

/// Spreadsheets save CSV so. In UTF-8, at least one character would be valid.
fn is_windows_1252(start: &[u8]) -> bool {
    // The last character can be incomplete.
    let end = start.iter().rposition(u8::is_ascii).unwrap_or_default();
    str::from_utf8(&start[..end]).is_err() && start[..end].utf8_chunks().all(|chunk| chunk.valid().is_ascii())
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::time::SystemTime;

    use super::*;

    /// The reports of a file with the seconds of their times.
    fn read(bytes: &[u8], time: &str, report: Option<&str>) -> Result<Vec<(u64, String)>, String> {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(bytes).unwrap();
        let format = Format::Lines { time: Some(time.to_owned()), report: report.map(ToOwned::to_owned) };
        let (files, mut reports) = (Files::open(&[file.path().to_owned()], format).unwrap(), Vec::new());
        let mut catalogue = Catalogue::default();
        catalogue.add(r#"[{"path": "id", "type": "identifier"}, {"path": "appVersion", "type": "version"}]"#).unwrap();
        let note = files.each(&catalogue, |entry| {
            let time = entry.time.duration_since(SystemTime::UNIX_EPOCH).unwrap();
            reports.push((time.as_secs(), serde_json::to_string(&entry.report).unwrap()));
            Ok(())
        });
        note.map_err(|cause| cause.to_string())?.map_or(Ok(reports), Err)
    }

    #[test]
    fn tables_are_read_as_programs_write_them() {
        let expected = |seconds| (seconds, r#"{"os":"a \"b\", c","version":"26.1"}"#.to_owned());
        let expected = Ok(vec![expected(1_736_496_000), expected(1_736_499_600)]);
        let json = r#"{"version":"26.1","os":"a \"b\", c"}"#;
        let (doubled, escaped) = (json.replace('"', "\"\""), json.replace('\\', r"\\"));
        let forms = [
            ("JSON", json.to_owned()),
            ("DOUBLED", doubled),
            ("INDENTED", escaped.replace('{', r"{\n\t")),
            ("OUTFILE", escaped.replace('"', "\\\"")),
            ("ESCAPED", escaped),
        ];
        let table = |header: &str, row: &str, end: &str| {
            let rows = ["2025-01-10 08:00:00", "2025-01-10 09:00:00"].map(|time| row.replace("TIME", time)).concat();
            forms.iter().fold(format!("{header}{rows}{end}"), |text, (name, json)| text.replace(name, json))
        };
        for (program, header, row, end) in [
            ("psql --csv", "id,at,body\n", "1,TIME,\"DOUBLED\"\n", ""),
            ("psql", " id | at | body \n----+----+------\n", "  1 | TIME | JSON\n", "(2 rows)\n"),
            ("psql, with wide columns", "      at     | body \n-------------+------\n", " TIME | JSON\n", "(2 rows)\n"),
            ("psql --no-align", "id|at|body\n", "1|TIME|JSON\n", "(2 rows)\n"),
            ("mysql --batch", "id\tat\tbody\n", "1\tTIME\tESCAPED\n", ""),
            ("mysql --batch, of indented text", "at\tbody\n", "TIME\tINDENTED\n", ""),
            ("mysql --batch --raw", "id\tat\tbody\n", "NULL\tTIME\tJSON\n", ""),
            ("mysql --table", "+--+--+--+\n| id | at | body |\n+--+--+--+\n", "| 1 | TIME | JSON |\n", "+--+--+--+\n"),
            ("INTO OUTFILE", "\"id\",\"at\",\"body\"\n", "\"1\",\"TIME\",\"OUTFILE\"\n", ""),
            ("a spreadsheet", "sep=;\r\nOur reports;;\r\n;;\r\nid;at;body\r\n", "1;TIME;\"DOUBLED\"\r\n", ""),
            ("single quotation marks", "at,body\n", "'TIME','JSON'\n", ""),
            ("an object in each row", "row_to_json\n", "\"{\"\"at\"\":\"\"TIME\"\",\"\"body\"\":DOUBLED}\"\n", ""),
        ] {
            let text = table(header, row, end);
            assert_eq!(read(text.as_bytes(), "at", Some("body")), expected, "{program}: {text}");
        }
        let copy = table("", "\\N\tTIME\tESCAPED\n", "");
        assert_eq!(read(copy.as_bytes(), "2", Some("3")), expected);
        // The second file has more columns, in another order.
        let (first, second) = ("\u{feff}AT,Body\n", "\u{feff}\"Body\",id,AT\n");
        let joined = table(first, "TIME,\"DOUBLED\"\n", "") + &table(second, "\"DOUBLED\",7,TIME\n", "");
        assert_eq!(read(joined.as_bytes(), "at", Some("body")).map(|reports| reports[2..].to_vec()), expected);
        assert_eq!(read(b"\n", "at", Some("body")), Ok(Vec::new()));
    }

    #[test]
    fn cells_are_read_as_people_save_them() {
        for (table, report, expected) in [
            (&b"at\tbody\n2025-01-10\t{\"path\":\"C:\\\\\\\\data\"}\n"[..], Some("body"), r#"{"path":"C:\\data"}"#),
            (
                b"at,version,os,plugins\n2025-01-10,26.1,,\"[\"\"a\"\"]\"\n",
                None,
                r#"{"plugins":["a"],"version":"26.1"}"#,
            ),
            (b"AT\tAPP_VERSION\n2025-01-10\t26.1\n", None, r#"{"appVersion":"26.1"}"#),
            (b"at;city\n2025-01-10;Z\xfcrich\n", None, r#"{"city":"Zürich"}"#),
            (b"at;load;name\n2025-01-10;0,5;a,b\n", None, r#"{"load":"0.5","name":"a,b"}"#),
        ] {
            assert_eq!(read(table, "at", report), Ok(vec![(1_736_467_200, expected.to_owned())]));
        }
    }

    #[test]
    fn mistakes_are_explained() {
        for (text, expected) in [
            ("id,time,body\n1,2,\"{\"\"a\"\":1,\"\"b\"\":2}\"\n", "but id, time, body"),
            (
                "at,body\n2025-01-10,{'version': 26.1}\n",
                r#"body is "{'version': 26.1}" (key must be a string at line 1 column 2): write reports as JSON"#,
            ),
            ("at;body\n2025-01-10;{\"a\":\"b;c\"}\n", "it has 3 values for 2 columns"),
            ("at,body\n,{}\n2025-01-10,{'a': 1}\n", "line 3 of"),
            ("id,at,body\n1.23457E+17,2025-01-10,{}\n", "id is 1.23457E+17: a spreadsheet rounded this identifier"),
            ("// Exported today\n[{\"at\":0,\"body\":{}}]\n", "Skipped 1 unreadable line: line 1 of"),
            ("Exported today\n[{\"at\":0,\"body\":{}}]\n", "no columns are named at and body"),
            ("/*M!999999*/\n-- MariaDB dump", "write the table with `psql"),
            ("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n", "write its table with `sqlite3"),
        ] {
            let message = read(text.as_bytes(), "at", Some("body")).unwrap_err();
            assert!(message.contains(expected), "{message}");
        }
        let packed = read(b"\x28\xb5\x2f\xfd123", "at", None).unwrap_err();
        assert!(packed.ends_with("it is compressed by zstd: unpack it with unzstd"), "{packed}");
    }
}
