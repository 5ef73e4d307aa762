//! Formats the units in bucket names.

/// Each unit is 1,024 times the previous one.
const BYTE_UNITS: [&str; 8] = ["B", "KB", "MB", "GB", "TB", "PB", "EB", "ZB"];

/// Units of measurement, as opposed to counted nouns such as `cores`.
const MEASURES: [&str; 5] = ["bytes", "seconds", "minutes", "hours", "days"];

/// Returns the suffix for numbers in this unit. Nouns such as `cores` are omitted, as they would repeat the heading.
pub(crate) fn suffix(unit: Option<&str>) -> String {
    let is_noun = |unit: &str| unit.len() > 3 && unit.bytes().all(|letter| letter.is_ascii_lowercase());

    match unit {
        None => String::new(),
        Some("%") => "%".to_owned(),
        Some(unit) if is_noun(unit) && !MEASURES.contains(&unit) => String::new(),
        Some(unit) => format!(" {unit}"),
    }
}

/// Returns the singular form of a [`suffix`]. Abbreviations such as `ms` are unchanged.
pub(crate) fn singular(suffix: &str) -> &str {
    if MEASURES.contains(&suffix.trim_start()) { suffix.trim_end_matches('s') } else { suffix }
}

/// Returns log2 of a unit's size in bytes: 20 for `MB` and `MiB`, 28 for `256 MB`, and `None` for non-byte units.
pub(crate) fn exponent_of_bytes(unit: &str) -> Option<i64> {
    if let Some((factor, unit)) = unit.split_once(' ') {
        let factor = factor.parse::<u64>().ok().filter(|factor| factor.is_power_of_two())?;
        return Some(i64::from(factor.ilog2()) + exponent_of_bytes(unit)?);
    }
    if matches!(unit, "bytes" | "byte") {
        return Some(0);
    }

    let prefix = unit.strip_suffix("iB").or_else(|| unit.strip_suffix('B'))?;
    let position = BYTE_UNITS.iter().position(|known| known.trim_end_matches('B').eq_ignore_ascii_case(prefix))?;
    Some(10 * position as i64)
}

/// Formats 2^`exponent` bytes, such as `512 MB`.
pub(super) fn bytes(exponent: i64) -> String {
    let unit = (exponent / 10).clamp(0, BYTE_UNITS.len() as i64 - 1);
    let number = 1_u64 << (exponent - 10 * unit).min(62);
    format!("{number} {}", BYTE_UNITS[unit as usize])
}

/// Joins two quantities without repeating a shared unit: `256 to 512 MB`, but `512 MB to 1 GB`.
pub(super) fn join_quantities(low: &str, high: &str) -> String {
    match (low.split_once(' '), high.split_once(' ')) {
        (Some((number, one)), Some((_, other))) if one == other => format!("{number} to {high}"),
        _ => format!("{low} to {high}"),
    }
}
