//! Maps between body sections and a payload. The payload's *form* says how to restore the sections.

use super::sections::Sections;
use crate::v1::codec::decode::{Encoded, Kind};
use crate::v1::codec::descriptor::{AMQP_VALUE, DATA};
use crate::v1::codec::encode::{Binary, Described, Encode, NULL};
use crate::v1::limits::BODY_SECTIONS_MAX;

/// Returns the payload, and its form unless the body is one data section.
pub(super) fn decode(sections: &[(u64, Encoded<'_>)]) -> (Vec<u8>, Option<String>) {
    let form = match sections {
        [(DATA, _)] => None,
        [(DATA, _), ..] => {
            let lengths: Vec<_> = sections.iter().map(|(_, data)| data.content().len().to_string()).collect();
            Some(format!("data:{}", lengths.join(",")))
        }
        [(AMQP_VALUE, value)] if !value.is_described() && value.kind() == Kind::String => Some("string".to_owned()),
        [(AMQP_VALUE, value)] if !value.is_described() && value.kind() == Kind::Binary => Some("binary".to_owned()),
        [(AMQP_VALUE, Encoded::NULL)] => Some("null".to_owned()),
        _ => {
            let mut payload = Vec::new();
            sections.iter().for_each(|(code, value)| Described(*code, value).encode(&mut payload));
            return (payload, Some("sections".to_owned()));
        }
    };
    (sections.iter().map(|(_, value)| value.content()).collect::<Vec<_>>().concat(), form)
}

/// A payload that does not fit its form becomes one data section.
pub(super) fn encode(payload: &[u8], form: Option<&str>, output: &mut Vec<u8>) {
    if form.and_then(|form| restore(payload, form, output)).is_none() {
        Described(DATA, &Binary(payload)).encode(output);
    }
}

fn restore(mut payload: &[u8], form: &str, output: &mut Vec<u8>) -> Option<()> {
    match form {
        "string" => Described(AMQP_VALUE, &str::from_utf8(payload).ok()?).encode(output),
        "binary" => Described(AMQP_VALUE, &Binary(payload)).encode(output),
        "null" if payload.is_empty() => Described(AMQP_VALUE, NULL).encode(output),
        "sections" if Sections::parse(payload).ok()?.metadata_bytes == 0 => output.extend_from_slice(payload),
        _ => {
            let lengths = form.strip_prefix("data:")?.split(',').take(BODY_SECTIONS_MAX);
            let parts: Option<Vec<_>> = lengths.map(|length| payload.split_off(..length.parse().ok()?)).collect();
            for part in parts.filter(|_| payload.is_empty())? {
                Described(DATA, &Binary(part)).encode(output);
            }
        }
    }
    Some(())
}
