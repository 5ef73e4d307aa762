//! A minimal validator for the committed JSON Schema. It panics on unsupported keywords.

use std::collections::HashMap;
use std::sync::{LazyLock, Mutex};

use regex_lite::Regex;
use serde_json::Value;

static SCHEMA: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../telemetry-providers/schema.json")).unwrap());

/// A regex cache, because compiling a pattern takes longer than validating a report.
static PATTERNS: LazyLock<Mutex<HashMap<String, Regex>>> = LazyLock::new(Mutex::default);

/// Returns an error if the schema rejects the report.
pub(crate) fn check(report: &Value) -> Result<(), String> {
    check_value(&SCHEMA, report)
}

fn check_value(schema: &Value, value: &Value) -> Result<(), String> {
    if let Some(is_allowed) = schema.as_bool() {
        return if is_allowed { Ok(()) } else { Err(format!("unknown field with the value {value}")) };
    }

    schema.as_object().unwrap().iter().try_for_each(|(keyword, rule)| {
        let is_valid = match keyword.as_str() {
            "$comment" | "$id" | "$schema" | "deprecated" | "description" | "examples" | "title" => true,
            "type" => has_type(value, rule.as_str().unwrap()),
            "enum" => rule.as_array().unwrap().contains(value),
            "minimum" => value.as_number().is_none_or(|number| number.as_i128() >= rule.as_number().unwrap().as_i128()),
            "maximum" => value.as_number().is_none_or(|number| number.as_i128() <= rule.as_number().unwrap().as_i128()),
            "maxLength" => value.as_str().is_none_or(|text| text.chars().count() as u64 <= rule.as_u64().unwrap()),
            "pattern" => value.as_str().is_none_or(|text| matches(rule.as_str().unwrap(), text)),
            "minProperties" => value.as_object().is_none_or(|object| object.len() as u64 >= rule.as_u64().unwrap()),
            "required" => rule.as_array().unwrap().iter().all(|name| value.get(name.as_str().unwrap()).is_some()),
            "properties" | "additionalProperties" | "propertyNames" => {
                return check_fields(schema, keyword, rule, value);
            }
            _ => panic!("unknown keyword {keyword}"),
        };
        if is_valid { Ok(()) } else { Err(format!("{value} breaks the rule {keyword}: {rule}")) }
    })
}

fn check_fields(schema: &Value, keyword: &str, rule: &Value, object: &Value) -> Result<(), String> {
    object.as_object().into_iter().flatten().try_for_each(|(name, value)| {
        let field_schema = schema["properties"].get(name);
        match keyword {
            "propertyNames" => check_value(rule, &Value::from(name.as_str())),
            "properties" => field_schema.map_or(Ok(()), |rule| check_value(rule, value)),
            _ if field_schema.is_some() => Ok(()),
            _ => check_value(rule, value),
        }
        .map_err(|error| format!("{name}: {error}"))
    })
}

fn has_type(value: &Value, name: &str) -> bool {
    match name {
        "boolean" => value.is_boolean(),
        "integer" => value.is_i64() || value.is_u64(),
        "object" => value.is_object(),
        "string" => value.is_string(),
        _ => panic!("unknown type {name}"),
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    let mut patterns = PATTERNS.lock().unwrap();
    patterns.entry(pattern.to_owned()).or_insert_with(|| Regex::new(pattern).unwrap()).is_match(text)
}
