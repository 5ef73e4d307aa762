//! The catalogue: which fields a report can have, and what they mean.

pub(crate) mod field;
pub(crate) mod file;
pub(crate) mod filter;
pub(crate) mod guess;
pub(crate) mod value;

use std::collections::BTreeMap;
use std::mem;

use hashbrown::HashMap;
use serde_json::{Map, Value, json};

use self::field::{Field, Kind};

/// All declared fields, in the order in which they were declared.
#[derive(Debug, Default)]
pub(crate) struct Catalogue {
    /// Ignored ones come last.
    fields: Vec<Field>,
    /// How many fields are not ignored.
    used: usize,
    pub(crate) root: Node,
}

/// One place of a report: a field, or what is inside it, or both if senders differ.
#[derive(Debug, Default)]
pub(crate) struct Node {
    /// Such as `addons[]`.
    pub(crate) path: String,
    /// The index of the field, which can be an ignored one.
    pub(crate) field: Option<usize>,
    /// By name; `*` for any other name, and `[]` for the values of a list.
    inner: HashMap<String, Self>,
}

impl Catalogue {
    /// The sections that are built in, with the words of the page for them.
    pub(crate) fn built_in() -> Result<Self, String> {
        let invalid = |cause| format!("invalid built-in catalogue: {cause}");
        let fields = serde_json::from_str(&telemetry_core::Catalogue::of_linked().json());
        let mut fields: Vec<Map<String, Value>> = fields.map_err(invalid)?;
        let words = serde_json::from_str(include_str!("presentation.json"));
        let mut words: BTreeMap<String, Map<String, Value>> = words.map_err(invalid)?;
        for field in &mut fields {
            let path = field.get("path").and_then(Value::as_str).unwrap_or_default();
            let words = words.remove(path).unwrap_or_default();
            field.extend(words);
        }
        let mut catalogue = Self::default();
        catalogue.add(&json!(fields).to_string())?;
        catalogue.fields.iter_mut().for_each(|field| field.is_built_in = true);
        Ok(catalogue)
    }

    /// Adds the fields of a catalogue in JSON, and returns its mistakes. They replace built-in fields at, above and below their
    /// paths.
    pub(crate) fn add(&mut self, json: &str) -> Result<Vec<String>, String> {
        let (new, mistakes) = file::read(json)?;
        let is_replaced = |known: &Field| known.is_built_in && new.iter().any(|new| known.overlaps(new));
        let (replaced, kept): (Vec<_>, _) = mem::take(&mut self.fields).into_iter().partition(is_replaced);
        self.fields = kept;
        let indexes = self.fields.iter().enumerate().map(|(index, field)| (field.path.clone(), index));
        let mut indexes: HashMap<_, _> = indexes.collect();
        for mut field in new {
            let index = *indexes.entry(field.path.clone()).or_insert(self.fields.len());
            let known = self.fields.get(index).or_else(|| replaced.iter().find(|known| known.path == field.path));
            known.into_iter().for_each(|known| field.inherit(known));
            match self.fields.get_mut(index) {
                Some(known) => *known = field,
                None => self.fields.push(field),
            }
        }
        file::check_size(self.fields.len())?;
        self.fields.sort_by_key(|field| field.kind == Kind::Ignored);
        self.used = self.fields.partition_point(|field| field.kind != Kind::Ignored);
        self.root = Node::default();
        for (index, field) in self.fields.iter().enumerate() {
            self.root.insert(field, index);
        }
        Ok(mistakes)
    }

    /// All fields that are not ignored.
    pub(crate) fn fields(&self) -> &[Field] {
        &self.fields[..self.used]
    }

    /// The paths of all fields, also of ignored ones.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().map(|field| &*field.path)
    }

    pub(crate) fn field(&self, path: &str) -> Option<&Field> {
        self.fields().iter().find(|field| field.path == path)
    }

    /// The field that takes or ignores the values at a path of a report.
    pub(crate) fn describes(&self, path: &str) -> Option<&Field> {
        let field = |node: &Node| node.field.and_then(|index| self.fields.get(index));
        let mut node = &self.root;
        for name in parts(path).split('.') {
            let takes_object = |field: &&Field| match field.kind {
                Kind::Counts => true,
                Kind::Ignored => node.inner.is_empty(),
                _ => false,
            };
            if let Some(field) = field(node).filter(takes_object) {
                return Some(field);
            }
            node = if name == "[]" { node.item()? } else { node.named(name)? };
        }
        field(node)
    }

    /// The path of the field with the product's release.
    pub(crate) fn release(&self) -> &str {
        self.fields().iter().find(|field| field.is_release).map_or("version", |field| &field.path)
    }
}

impl Node {
    /// The node of this name inside an object. A name with dots also stands for objects inside each other.
    pub(crate) fn named(&self, name: &str) -> Option<&Self> {
        let nested = |(first, rest): (&str, &str)| self.inner.get(first)?.named(rest);
        self.inner.get(name).or_else(|| nested(name.split_once('.')?)).or_else(|| self.inner.get("*"))
    }

    /// The node of a list's items.
    pub(crate) fn item(&self) -> Option<&Self> {
        self.inner.get("[]")
    }

    pub(crate) fn is_object(&self) -> bool {
        self.inner.keys().any(|name| name != "[]")
    }

    /// The indexes of all fields at this place and inside it.
    pub(crate) fn fields(&self) -> Vec<usize> {
        let inner = self.inner.values().flat_map(Self::fields);
        self.field.into_iter().chain(inner).collect()
    }

    fn insert(&mut self, field: &Field, index: usize) {
        let node = parts(&field.path).split('.').fold(self, Self::inner_or_new);
        node.field = Some(index);
        // A list of words has the path of the list.
        if matches!(field.kind, Kind::Labels) {
            node.inner_or_new("[]").field = Some(index);
        }
    }

    fn inner_or_new(&mut self, name: &str) -> &mut Self {
        let path = join(&self.path, name);
        self.inner.entry(name.to_owned()).or_insert_with(|| Self { path, ..Self::default() })
    }
}

/// The path of this name in an object, or of the values of a list.
pub(crate) fn join(path: &str, name: &str) -> String {
    let separator = if path.is_empty() || name == "[]" { "" } else { "." };
    format!("{path}{separator}{name}")
}

/// The names of nodes, such as `addons.[].slug` for `addons[].slug`.
fn parts(path: &str) -> String {
    path.replace("[]", ".[]")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn catalogues_of_programs_have_no_mistakes() {
        let mut catalogue = Catalogue::built_in().unwrap();
        let fields = catalogue.fields().len();
        assert_eq!(catalogue.add(&telemetry_core::Catalogue::of_linked().json()).unwrap(), [""; 0]);
        assert_eq!(catalogue.fields().len(), fields);
        assert_eq!(catalogue.add(include_str!("../../catalogues/kurrentdb-plugins.json")).unwrap(), [""; 0]);
    }

    #[test]
    fn a_list_of_words_and_objects_has_a_path_for_its_new_fields() {
        let mut catalogue = Catalogue::default();
        let fields = json!([{ "path": "plugins", "type": "labels" }, { "path": "plugins[].slug", "type": "label" }]);
        catalogue.add(&fields.to_string()).unwrap();
        assert_eq!(catalogue.root.named("plugins").unwrap().item().unwrap().path, "plugins[]");
    }

    #[test]
    fn catalogues_of_two_releases_unite_their_labels() {
        let mut catalogue = Catalogue::built_in().unwrap();
        let mut add = |field: Value| {
            catalogue.add(&json!([field]).to_string()).unwrap();
            let path = field["path"].as_str().unwrap();
            catalogue.field(path).unwrap().labels.join(" ")
        };
        assert_eq!(add(json!({ "path": "target", "type": "label", "labels": ["file", "s3"] })), "file s3");
        assert_eq!(add(json!({ "path": "target", "type": "label", "labels": ["s3", "gcs"] })), "s3 gcs file");
        // A field of another product, and an older release of the built-in one.
        let mut os = json!({ "path": "environment.os", "type": "label", "labels": ["beos"] });
        assert_eq!(add(os.clone()), "beos");
        let mut catalogue = Catalogue::built_in().unwrap();
        os["crate"] = "telemetry-provider-environment".into();
        catalogue.add(&json!([os]).to_string()).unwrap();
        let labels = &catalogue.field("environment.os").unwrap().labels;
        assert!(labels.len() > 5 && labels[0] == "beos", "{labels:?}");
    }
}
