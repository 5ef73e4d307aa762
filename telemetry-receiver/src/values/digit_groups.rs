//! Numbers with thousands separators, as spreadsheets save them: `1 206`, `1'206`, `1,206.5` or `1.206,5`.

const DECIMAL_MARKS: [char; 2] = ['.', ','];

/// Parses a number, assuming that its first separator is a thousands separator. Check [`could_be_decimal`] first.
pub(crate) fn read(text: &str) -> Option<f64> {
    let separator = first_separator(text)?;
    let is_decimal_mark = |character| character != separator && DECIMAL_MARKS.contains(&character);
    let (whole, fraction) = text.split_once(is_decimal_mark).unwrap_or((text, "0"));

    let digits = whole.trim_start_matches('-');
    let lengths: Vec<_> = digits.split(separator).map(str::len).collect();
    let [1..=3, middle @ .., 3] = lengths.as_slice() else { return None };
    let has_thousands = middle.iter().all(|length| *length == 3);
    // Indian digit grouping, as in 12,06,000.
    let has_lakhs = separator == ',' && middle.iter().all(|length| *length == 2);
    if digits.starts_with('0') || !(has_thousands || has_lakhs) {
        return None;
    }

    format!("{}.{fraction}", whole.replace(separator, "")).parse().ok()
}

/// Returns whether a number is ambiguous, like `15.000` or `1,206`, whose separator marks decimals in some locales and
/// thousands in others. `0.000` and `1500.000` can only be decimals.
pub(crate) fn could_be_decimal(text: &str) -> bool {
    let Some((thousands, rest)) = text.trim_start_matches(['-', '+']).split_once(DECIMAL_MARKS) else { return false };

    let has_three_digits = rest.len() == 3 && rest.bytes().all(|byte| byte.is_ascii_digit());
    has_three_digits && matches!(thousands.parse::<u16>(), Ok(1..1000))
}

/// Returns `None` unless the text consists of digits and separators.
pub(crate) fn first_separator(text: &str) -> Option<char> {
    let after_digit = text.trim_start_matches('-').strip_prefix(|first: char| first.is_ascii_digit())?;
    let mut others = after_digit.chars().filter(|character| !character.is_ascii_digit());

    let is_separator = |character: char| character.is_whitespace() || ".,'’".contains(character);
    if others.clone().all(is_separator) { others.next() } else { None }
}
