//! Turns valid JSON into unusual or damaged JSON, for property tests.

use std::sync::LazyLock;

use serde_json::Value;

use crate::Random;

/// The key whose string `serde_json::Value` parses again, with a fresh depth limit.
pub const RESERVED_KEY: &str = "$serde_json::private::RawValue";

/// The contents of string literals, for keys and values.
const STRINGS: [&str; 12] = [
    "",
    " ",
    "a ",
    ".",
    "*",
    "[]",
    "_nodes",
    "PT1S",
    "<b>é",
    r"\u0000\n",
    r"\ud83d",
    r"\u0024serde_json::private::RawValue",
];

const VALUES: [&str; 10] = ["null", "true", "-1", "0.5", "1e300", "1e999", "NaN", "18446744073709551615", "[]", "{}"];

/// Returns valid JSON of under 64 KiB, which `serde_json::Value` would expand to a depth of 8,000.
pub fn nested_in_strings() -> &'static str {
    static JSON: LazyLock<String> = LazyLock::new(|| {
        (0..66).fold("1".to_owned(), |inner, _| {
            let escaped = inner.replace('\\', r"\u005c").replace('"', r"\u0022");
            nest(&format!(r#"{{"{RESERVED_KEY}":"{escaped}"}}"#), 120)
        })
    });
    &JSON
}

/// Serializes `value` with some of its keys and values replaced, and sometimes damages the text.
pub fn mutate(value: &Value, random: &mut Random) -> Vec<u8> {
    let percent = random.pick(&[2, 10, 30]);
    let mut bytes = write(value, percent, random).into_bytes();

    let position = random.index(bytes.len());
    match random.below(10) {
        0 => bytes.truncate(position),
        1 => bytes[position] = random.pick(b"\"\\,{]\n\0\xff"),
        _ => {}
    }
    bytes
}

/// Serializes `value`, replacing each key and value with a probability of `percent`.
fn write(value: &Value, percent: u64, random: &mut Random) -> String {
    if random.chance(percent) {
        return match random.below(20) {
            0 => nested_in_strings().to_owned(),
            1..4 => nest(&value.to_string(), random.pick(&[1, 124, 5000])),
            4..12 => odd_string(random),
            _ => random.pick(&VALUES).to_owned(),
        };
    }

    match value {
        Value::Array(items) => {
            let items: Vec<_> = items.iter().map(|item| write(item, percent, random)).collect();
            format!("[{}]", items.join(","))
        }
        Value::Object(object) => {
            let mut members = Vec::new();
            for (key, value) in object {
                let key = if random.chance(percent) { odd_string(random) } else { Value::from(&**key).to_string() };
                members.push(format!("{key}:{}", write(value, percent, random)));
            }
            format!("{{{}}}", members.join(","))
        }
        scalar => scalar.to_string(),
    }
}

fn odd_string(random: &mut Random) -> String {
    format!("\"{}\"", random.pick(&STRINGS).repeat(random.pick(&[1, 1, 1, 300])))
}

fn nest(json: &str, depth: usize) -> String {
    format!("{}{json}{}", "[".repeat(depth), "]".repeat(depth))
}
