//! Doc comments become the descriptions that operators read.

use telemetry_core::Section;
use telemetry_core::catalogue::Shape;

use crate::common::bare;

/// Returns the description of a field with this doc comment.
macro_rules! description {
    ($(#[$comment:meta])*) => {{
        /// Files.
        #[derive(Section)]
        #[section(reason = "Something to test with")]
        struct Files {
            $(#[$comment])*
            count: u64,
        }

        let Shape::Fields(fields) = Files::DECLARATION.shape() else { unreachable!() };
        fields[0].meaning()
    }};
}

#[test]
fn description_can_be_generated_by_a_macro() {
    let whole = description! {
        #[doc = concat!("Files on ", stringify!(tape), ".")]
    };
    let part = description! {
        /// Stored
        /// files.
        #[doc = concat!("At most ", 7, ".")]
        ///
        /// Not links.
    };

    assert_eq!(whole, "Files on tape.");
    assert_eq!(part, "Stored files. At most 7. Not links.");
}

#[test]
fn description_ends_at_a_heading() {
    let description = description! {
        /// Stored files.
        ///
        /// Not links.
        /// ## Examples
        #[doc = concat!("For ", "developers.")]
    };

    assert_eq!(description, "Stored files. Not links.");
}

#[test]
fn description_ends_at_a_code_fence() {
    let backticks = description! {
        /// Stored files.
        /// ```text
        /// 7
        /// ```
    };
    let tildes = description! {
        #[doc = "Stored files.\n~~~text\n7\n~~~"]
    };

    assert_eq!(backticks, "Stored files.");
    assert_eq!(tildes, "Stored files.");
}

#[test]
fn description_that_starts_with_a_heading_is_kept_whole() {
    let description = description! {
        ///
        /// # Files
        /// Stored ones.
    };

    assert_eq!(description, "# Files Stored ones.");
}

#[test]
fn number_signs_and_inline_code_do_not_end_a_description() {
    let description = description! {
        /// The total
        /// # of files, or
        /// # blocks on disk
        /// #1, as
        /// ```ls``` lists them.
    };

    assert_eq!(description, "The total # of files, or # blocks on disk #1, as ```ls``` lists them.");
}

#[test]
fn included_line_breaks_do_not_split_table_rows() {
    /// Files.
    #[derive(Section)]
    #[section(reason = "Something to test with")]
    struct Files {
        /// Stored files.
        #[doc = include_str!("descriptions.txt")]
        count: u64,
    }

    let catalogue = bare().values(|| Ok(Files { count: 1 })).catalogue();

    assert!(catalogue.table().ends_with("  Stored files. Includes deleted files.\n"), "{}", catalogue.table());
    assert!(catalogue.markdown().contains("| Stored files. Includes deleted files. |"), "{}", catalogue.markdown());
}
