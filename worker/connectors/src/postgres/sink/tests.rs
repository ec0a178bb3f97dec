//! Tests of the conversion of values.

use super::values::{Hint, is_unavailable, to_text};
use crate::postgres::settings::TimeUnit;
use crate::postgres::types::{ColumnType, Scalar};

fn text(json: &str, kind: Scalar, hint: Hint) -> Result<String, String> {
    to_text(json, ColumnType::Scalar(kind), hint).map(Option::unwrap)
}

#[test]
fn the_placeholder_is_recognized_in_the_forms_of_other_types() {
    use base64::Engine;
    let text = "__debezium_unavailable_value";
    let forms =
        serde_json::json!([text, [text], base64::engine::general_purpose::STANDARD.encode(text), text.as_bytes()]);
    assert!(forms.as_array().unwrap().iter().all(|form| is_unavailable(&form.to_string())));
    assert!(!is_unavailable("[95,95]"));
}

#[test]
fn binary_decimals_keep_their_sign_and_digits() {
    let hint = Hint { scale: Some(2), unit: None };
    for (base64, expected) in
        [("MDk=", "12345e-2"), ("/wA=", "-256e-2"), ("AA==", "0e-2"), ("AQAAAAAAAAAA", "18446744073709551616e-2")]
    {
        assert_eq!(text(&format!("\"{base64}\""), Scalar::Numeric, hint).unwrap(), expected);
    }
}

#[test]
fn times_are_never_guessed() {
    let millis = Hint { unit: Some(TimeUnit::Ms), scale: None };
    assert_eq!(text("1500", Scalar::Timestamp, millis).unwrap(), "1970-01-01 00:00:01.500");
    assert!(text("1500", Scalar::Timestamp, Hint::default()).unwrap_err().contains("timeUnit"));
    for json in ["\"01/02/2024\"", "\"1.2.24\"", "20240102", "9223372036854775807", "-1e300", "true"] {
        assert!(text(json, Scalar::Date, millis).is_err(), "{json}");
    }
    for json in ["\"2024-01-02\"", "\"0001-01-02\"", "\"2 Jan 2024\"", "\"-infinity\""] {
        assert!(text(json, Scalar::Date, millis).is_ok(), "{json}");
    }
}

#[test]
fn a_deeply_nested_array_is_refused() {
    let json = "[".repeat(20_000) + &"]".repeat(20_000);
    assert!(to_text(&json, ColumnType::Array(Scalar::Text), Hint::default()).is_err());
}
