//! Sections: the parts of a report, and their declarations.

use std::cmp::Reverse;
use std::fmt;

use crate::value::{DisclosableMap, Kind, Value};
use crate::{Absence, AbsenceCause, Disclosable, Identifier, Reading};

/// A top-level object of the report, or a part of one. Derive it.
///
/// A section is a struct with named fields, or with a single unnamed `BTreeMap<Identifier, impl Label>`. Type
/// parameters and lifetimes are not allowed. The struct and every field need a doc comment: operators read it before
/// they agree. The whole comment goes into the catalogue, so put examples and links elsewhere. Use [`Reading`](crate::Reading) for a
/// field that may be absent. The module [`value`](crate::value) lists the types that a field can have.
///
/// ```
/// use telemetry_core::{Reading, Section};
///
/// /// Graphics processors.
/// #[derive(Section)]
/// #[section(reason = "Tells which drivers to test with")]
/// pub struct AcmeGpu {
///     /// Processors that the driver lists.
///     pub device_count: u64,
///     /// Their total memory.
///     #[section(unit = "bytes", example = 17_179_869_184, since = "0.2.0")]
///     pub total_memory: u64,
///     /// Whether a driver is loaded.
///     #[section(name = "driverIsLoaded", deprecated = "see `deviceCount`, which is 0 without a driver")]
///     pub has_driver: Reading<bool>,
/// }
///
/// assert_eq!(AcmeGpu::DECLARATION.name(), "acmeGpu");
/// assert_eq!(AcmeGpu::DECLARATION.reason(), Some("Tells which drivers to test with"));
/// ```
///
/// # Add fields to a section
///
/// Two structs with the same section name, also of different crates, add their fields to the same object of the report. Each has
/// its own provider, and one that fails costs only its own fields. Two fields with the same name are an
/// [error](crate::ConfigError). The struct with the most fields describes the section in the catalogue.
///
/// ```
/// /// Memory of the graphics processors.
/// #[derive(telemetry_core::Section)]
/// #[section(name = "acmeGpu", reason = "Tells which models fit")]
/// struct GpuMemory {
///     /// Their total free memory.
///     #[section(unit = "bytes")]
///     free_memory: u64,
/// }
/// ```
///
/// # Attributes
///
/// | on | attribute | meaning |
/// |---|---|---|
/// | struct | `reason = "…"` | why it is collected, in 10 to 120 printable ASCII characters; required |
/// | struct | `top_level` | puts the fields at the top level of the report instead of into an object; not for maps |
/// | struct | `crate = "…"` | the path of this crate, if the dependency is renamed |
/// | struct | `names = "snake_case"` | the section and its fields have names in snake case instead of camel case |
/// | both | `name = "…"` | the name in the report, at most 64 letters and digits |
/// | both | `since = "0.2.0"` | the first version of the declaring crate that has it |
/// | both | `deprecated = "…"` | what replaces it; it is still sent |
/// | field | `reason = "…"` | why this field is collected, if the section's reason is not enough |
/// | field | `unit = "bytes"` | the unit of a whole number |
/// | field | `installation` | this identifier tells which reports come from one installation |
/// | field | `installation = 2` | this identifier tells it if a report lacks the first one |
/// | field | `example = 4096` | a value of the field's type |
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a telemetry section",
    label = "needs a working `#[derive(Section)]`"
)]
pub trait Section: 'static {
    /// Everything that the section can contain.
    const DECLARATION: Declaration;

    #[doc(hidden)]
    fn values(&self) -> Values;
}

/// The declaration of a section, as a constant.
#[derive(Clone, Copy, Debug)]
pub struct Declaration {
    name: &'static str,
    meaning: &'static str,
    placement: Placement,
    shape: Shape,
    origin: Origin,
    reason: Option<&'static str>,
    since: Option<&'static str>,
    deprecated: Option<&'static str>,
}

impl Declaration {
    /// The section's name in the report.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The section's doc comment.
    #[must_use]
    pub const fn meaning(&self) -> &'static str {
        self.meaning
    }

    /// Where its fields are in the report.
    #[must_use]
    pub const fn placement(&self) -> Placement {
        self.placement
    }

    /// Its fields, or the labels of its map.
    #[must_use]
    pub const fn shape(&self) -> Shape {
        self.shape
    }

    /// The crate that declares it.
    #[must_use]
    pub const fn origin(&self) -> Origin {
        self.origin
    }

    /// Why it is collected. Only a hand-written declaration can omit it.
    #[must_use]
    pub const fn reason(&self) -> Option<&'static str> {
        self.reason
    }

    /// The first version of the declaring crate that has it.
    #[must_use]
    pub const fn since(&self) -> Option<&'static str> {
        self.since
    }

    /// What replaces it, if it is deprecated.
    #[must_use]
    pub const fn deprecated(&self) -> Option<&'static str> {
        self.deprecated
    }

    /// Its fields. All entries of a map are one field with the name `*`.
    pub(crate) fn fields(&self) -> Vec<Field> {
        match self.shape {
            Shape::Fields(fields) => fields.to_vec(),
            Shape::Map { meaning, labels } => {
                vec![Field { kind: Kind::Label(labels), optional: true, ..Field::new::<bool>("*", meaning) }]
            }
        }
    }

    /// An absence for each of its fields.
    pub(crate) fn absences(&self, cause: impl Into<AbsenceCause>) -> Vec<Absence> {
        let cause = cause.into();
        self.fields().iter().map(|field| Absence::new(self.path(field), cause.clone())).collect()
    }

    /// Whether both add fields to the same object.
    pub(crate) fn is_same_section(&self, other: &Self) -> bool {
        (self.placement, self.name) == (other.placement, other.name)
    }

    /// The path of a field: `version`, `cluster.nodeState` or `gossip.*`.
    pub(crate) fn path(&self, field: &Field) -> String {
        match self.placement {
            Placement::TopLevel => field.name().to_owned(),
            Placement::Object => format!("{}.{}", self.name, field.name()),
        }
    }

    pub(crate) fn order(&self) -> ReportOrder {
        let fields = self.fields();
        ReportOrder {
            is_object: self.placement == Placement::Object,
            name: self.name,
            field_count: Reverse(fields.len()),
            crate_name: self.origin.name(),
            first_field: fields.first().map(Field::name).unwrap_or_default(),
        }
    }
}

/// Sorts sections as a report has them: top-level fields first, then the sections by name. Of several parts of one section,
/// the largest is first. The derived comparison follows the order of these fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReportOrder {
    is_object: bool,
    name: &'static str,
    field_count: Reverse<usize>,
    crate_name: &'static str,
    first_field: &'static str,
}

/// For the code that `#[derive(Section)]` generates.
#[doc(hidden)]
impl Declaration {
    #[must_use]
    pub const fn new(
        name: &'static str,
        meaning: &'static str,
        placement: Placement,
        shape: Shape,
        origin: Origin,
    ) -> Self {
        Self { name, meaning, placement, shape, origin, reason: None, since: None, deprecated: None }
    }

    #[must_use]
    pub const fn with_reason(self, reason: &'static str) -> Self {
        Self { reason: Some(reason), ..self }
    }

    #[must_use]
    pub const fn with_since(self, since: &'static str) -> Self {
        Self { since: Some(since), ..self }
    }

    #[must_use]
    pub const fn with_deprecated(self, deprecated: &'static str) -> Self {
        Self { deprecated: Some(deprecated), ..self }
    }
}

/// Where the fields of a section are in the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Placement {
    /// In an object with the section's name.
    Object,
    /// At the top level, before all objects.
    TopLevel,
}

/// The content of a section.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Shape {
    /// Named fields in this order.
    Fields(&'static [Field]),
    /// A map from identifiers to labels.
    Map {
        /// What an entry means.
        meaning: &'static str,
        /// The possible labels.
        labels: &'static [&'static str],
    },
}

/// The values of one section, in the order of its declaration.
#[doc(hidden)]
#[derive(Debug)]
pub struct Values(pub(crate) Content);

/// The entries of a map.
type Entries = Vec<(Identifier, Value)>;

#[derive(Debug)]
pub(crate) enum Content {
    Fields(Vec<Reading<Value>>),
    Map(Entries),
}

impl Values {
    #[must_use]
    pub fn fields<const N: usize>(fields: [Reading<Value>; N]) -> Self {
        Self(Content::Fields(fields.into()))
    }

    #[must_use]
    pub fn map(entries: Entries) -> Self {
        Self(Content::Map(entries))
    }
}

/// One field of a section.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    name: &'static str,
    meaning: &'static str,
    kind: Kind,
    optional: bool,
    accumulates: bool,
    installation: Option<u8>,
    unit: Option<&'static str>,
    example: Option<&'static str>,
    reason: Option<&'static str>,
    since: Option<&'static str>,
    deprecated: Option<&'static str>,
}

impl Field {
    /// The field's name in the report.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The field's doc comment.
    #[must_use]
    pub const fn meaning(&self) -> &'static str {
        self.meaning
    }

    /// The type of its value.
    #[must_use]
    pub const fn kind(&self) -> Kind {
        self.kind
    }

    /// Whether it may be absent.
    #[must_use]
    pub const fn optional(&self) -> bool {
        self.optional
    }

    /// Whether it counts since the last report: a receiver adds its values up instead of replacing them.
    #[must_use]
    pub const fn accumulates(&self) -> bool {
        self.accumulates
    }

    /// The rank of this field among the identifiers of an installation; the lowest rank that a report has counts.
    #[must_use]
    pub const fn installation(&self) -> Option<u8> {
        self.installation
    }

    /// The unit of a number.
    #[must_use]
    pub const fn unit(&self) -> Option<&'static str> {
        self.unit
    }

    /// Why it is collected, if the section's reason is not enough.
    #[must_use]
    pub const fn reason(&self) -> Option<&'static str> {
        self.reason
    }

    /// The first version of the declaring crate that has it, if later than its section.
    #[must_use]
    pub const fn since(&self) -> Option<&'static str> {
        self.since
    }

    /// What replaces it, if it is deprecated.
    #[must_use]
    pub const fn deprecated(&self) -> Option<&'static str> {
        self.deprecated
    }

    /// An example as it appears in a report, without quotation marks.
    #[must_use]
    pub const fn example(&self) -> &'static str {
        match self.example {
            Some(example) => example,
            None => self.kind.example(),
        }
    }
}

/// For the code that `#[derive(Section)]` generates.
#[doc(hidden)]
impl Field {
    #[must_use]
    pub const fn new<D: Disclosable>(name: &'static str, meaning: &'static str) -> Self {
        Self {
            name,
            meaning,
            kind: D::KIND,
            optional: D::OPTIONAL,
            accumulates: D::ACCUMULATES,
            installation: None,
            unit: None,
            example: None,
            reason: None,
            since: None,
            deprecated: None,
        }
    }

    #[must_use]
    pub const fn named(self, name: &'static str, meaning: &'static str) -> Self {
        Self { name, meaning, ..self }
    }

    /// # Panics
    ///
    /// At compile time, if the field is not an identifier.
    #[must_use]
    pub const fn with_installation(self, rank: u8) -> Self {
        assert!(matches!(self.kind, Kind::Identifier), "only an `Identifier` can identify an installation");
        Self { installation: Some(rank), ..self }
    }

    /// # Panics
    ///
    /// At compile time, if the field is not a number.
    #[must_use]
    pub const fn with_unit(self, unit: &'static str) -> Self {
        assert!(
            matches!(self.kind, Kind::Count | Kind::Integer | Kind::Counts(_)),
            "only a whole number has a `unit`: remove it"
        );
        Self { unit: Some(unit), ..self }
    }

    #[must_use]
    pub const fn with_example(self, example: &'static str) -> Self {
        Self { example: Some(example), ..self }
    }

    #[must_use]
    pub const fn with_reason(self, reason: &'static str) -> Self {
        Self { reason: Some(reason), ..self }
    }

    #[must_use]
    pub const fn with_since(self, since: &'static str) -> Self {
        Self { since: Some(since), ..self }
    }

    #[must_use]
    pub const fn with_deprecated(self, deprecated: &'static str) -> Self {
        Self { deprecated: Some(deprecated), ..self }
    }
}

/// The declaration of a field without its name and meaning, and the function that returns its value.
///
/// Derives need both. With a single call, an unsupported type is one error instead of two.
#[must_use]
pub const fn typed<D: Disclosable>() -> (Field, fn(&D) -> Reading<Value>) {
    (Field::new::<D>("", ""), D::value)
}

/// The labels of a map, and the function that returns its entries.
#[must_use]
pub const fn typed_map<M: DisclosableMap>() -> (&'static [&'static str], fn(&M) -> Entries) {
    (M::LABELS, M::entries)
}

/// A crate and its version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    name: &'static str,
    version: &'static str,
}

impl Origin {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(name: &'static str, version: &'static str) -> Self {
        Self { name, version }
    }

    /// The crate's name.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The crate's version.
    #[must_use]
    pub const fn version(&self) -> &'static str {
        self.version
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}
