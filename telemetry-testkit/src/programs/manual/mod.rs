//! The manual: the Markdown pages of this project, for tests that compare them with the programs.

mod code_block;
mod options;

use std::path::Path;
use std::{fs, iter};

use anyhow::{Context, Result};
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

pub use self::code_block::{CodeBlock, Place};
pub use self::options::check_manual;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The top-level directories that belong to this project, besides its crates. A checkout can have others, such as `vendor`.
const OWN_DIRECTORIES: [&str; 3] = ["docs", "examples", "packaging"];

/// Directories that hold no product documentation. Other tests rewrite the pages in `generated`.
const IGNORED_DIRECTORIES: [&str; 4] = ["target", "templates", "fixtures", "generated"];

/// A Markdown page.
#[derive(Debug)]
pub struct Page {
    /// The page's path, such as `docs/agent/install.md`.
    pub path: String,
    /// The Markdown source.
    pub text: String,
}

impl Page {
    /// All pages, sorted by path.
    pub fn all() -> Result<Vec<Self>> {
        let mut pages = Vec::new();
        collect("", &mut pages)?;
        pages.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(pages)
    }

    /// The pages for users: the README, and those in `docs`.
    pub fn manual() -> Result<Vec<Self>> {
        let is_in_manual = |page: &Self| page.path == "README.md" || page.path.starts_with("docs/");
        Ok(Self::all()?.into_iter().filter(is_in_manual).collect())
    }

    /// Reads the page at this path, such as `docs/agent/install.md`.
    pub fn read(path: &str) -> Result<Self> {
        let text = fs::read_to_string(Path::new(ROOT).join(path)).with_context(|| path.to_owned())?;
        // Git for Windows can check files out with CRLF.
        Ok(Self { path: path.to_owned(), text: text.replace("\r\n", "\n") })
    }

    /// Returns the fenced code blocks.
    pub fn code_blocks(&self) -> Vec<CodeBlock> {
        let mut blocks = Vec::new();
        let mut events = Parser::new(&self.text);

        while let Some(event) = events.next() {
            let Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) = event else { continue };
            let mut text = String::new();
            while let Some(Event::Text(part)) = events.next() {
                text += &part;
            }
            blocks.push(CodeBlock::new(&language, text));
        }
        blocks
    }

    /// Returns the inline code spans.
    pub fn inline_code(&self) -> Vec<String> {
        inline_code(&self.text)
    }

    /// Returns the targets of all links and images.
    pub fn links(&self) -> Vec<String> {
        let links = Parser::new(&self.text).filter_map(|event| match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => Some(dest_url.to_string()),
            _ => None,
        });
        links.collect()
    }

    /// Returns the heading anchors that GitHub would generate.
    pub fn anchors(&self) -> Vec<String> {
        let mut anchors = Vec::new();
        let mut heading = None;
        for event in Parser::new(&self.text) {
            match event {
                Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
                Event::Text(text) | Event::Code(text) => {
                    if let Some(heading) = &mut heading {
                        *heading += &text;
                    }
                }
                Event::End(TagEnd::Heading(_)) => anchors.extend(heading.take().map(|heading| anchor(&heading))),
                _ => {}
            }
        }
        anchors
    }

    /// Returns the arguments of each invocation of `program` on this page.
    pub fn commands(&self, program: &str) -> Vec<Vec<String>> {
        let blocks = self.code_blocks().into_iter().filter(|block| block.language == "sh");
        let lines = blocks.flat_map(|block| {
            let text = block.text.replace("\\\n", " ");
            text.lines().map(str::to_owned).collect::<Vec<_>>()
        });

        let texts: Vec<_> = lines.chain(self.inline_code()).collect();
        let commands = texts.iter().flat_map(|text| text.split(['|', ';', '&', '>']));
        commands.filter_map(|command| arguments(command, program)).collect()
    }
}

fn inline_code(text: &str) -> Vec<String> {
    let code = Parser::new(text).filter_map(|event| match event {
        Event::Code(code) => Some(code.to_string()),
        _ => None,
    });
    code.collect()
}

fn collect(directory: &str, pages: &mut Vec<Page>) -> Result<()> {
    for entry in fs::read_dir(Path::new(ROOT).join(directory))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || IGNORED_DIRECTORIES.contains(&name.as_str()) {
            continue;
        }

        let path = if directory.is_empty() { name } else { format!("{directory}/{name}") };
        if entry.file_type()?.is_dir() {
            let is_nested = !directory.is_empty();
            if is_nested || OWN_DIRECTORIES.contains(&path.as_str()) || entry.path().join("Cargo.toml").exists() {
                collect(&path, pages)?;
            }
        } else if Path::new(&path).extension().is_some_and(|extension| extension == "md") {
            pages.push(Page::read(&path)?);
        }
    }
    Ok(())
}

fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || matches!(letter, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// Returns the arguments if `command` invokes `program`, with placeholders replaced by sample values.
fn arguments(command: &str, program: &str) -> Option<Vec<String>> {
    let words = command.split_whitespace().skip_while(|word| *word == "sudo" || word.contains('='));
    let words: Vec<_> = words.collect();

    let is_program = |word: &str| Path::new(word).file_name().is_some_and(|name| name == program);
    let start = match words.as_slice() {
        ["cargo", "run", options @ ..] if options.contains(&program) => words.iter().position(|word| *word == "--")?,
        [first, ..] if is_program(first) => 0,
        _ => return None,
    };

    let arguments: Vec<_> = words.into_iter().skip(start + 1).map(fill_placeholder).collect();
    (!arguments.is_empty()).then_some(arguments)
}

/// Returns a sample value if `word` is a placeholder, or else the word without quotes.
fn fill_placeholder(word: &str) -> String {
    match word {
        "URL" => "http://127.0.0.1:2113".to_owned(),
        "DATE" => "2026-11-28".to_owned(),
        "HASH" => iter::repeat_n('0', 64).collect(),
        "UUID" => "b02f1ba6-98a3-473f-ade7-dcd1476b2149".to_owned(),
        "N" => "1".to_owned(),
        other => other.trim_matches(['"', '\'']).to_owned(),
    }
}
