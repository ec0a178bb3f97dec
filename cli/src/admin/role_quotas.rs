//! `meridian admin tenants set-role-quota` and `remove-role-quota`.

use client::admin::api::entries;
use client::admin::request::Request;
use client::admin::value::{self, Kind, suggestion};
use client::exit::Failure;
use serde_json::{Value, json};

pub(super) const QUOTA_HELP: &str =
    "Limits per second, or `none` to remove one: publish-messages, publish-bytes, dispatch-messages, dispatch-bytes";

/// Quota name, record field and value type.
const QUOTAS: [(&str, &str, Kind); 4] = [
    ("publish-messages", "publishMessages", Kind::Number),
    ("publish-bytes", "publishBytes", Kind::Bytes),
    ("dispatch-messages", "dispatchMessages", Kind::Number),
    ("dispatch-bytes", "dispatchBytes", Kind::Bytes),
];

/// Adds the body. Without `--quota`, it removes the role's entry.
pub(super) fn with_patch(request: Request) -> Result<Request, Failure> {
    let words = &request.local["quota"];
    let mut limits = if words.is_null() { Value::Null } else { json!({}) };
    for (word, text) in entries(words) {
        let Some((_, field, kind)) = QUOTAS.into_iter().find(|(own, ..)| own.eq_ignore_ascii_case(word.trim())) else {
            let near = suggestion(word, QUOTAS.iter().map(|own| own.0));
            return Err(Failure::usage(format!("--quota {word} is no quota of a role{near}; --help lists them")));
        };
        let text = text.as_str().unwrap_or_default().trim();
        let value = if text.eq_ignore_ascii_case("none") { Ok(Value::Null) } else { value::read(kind, text, 0) };
        limits[field] = value.map_err(|rule| Failure::usage(format!("--quota {word}={text}: {rule}")))?;
    }
    Ok(Request { body: Some(json!({ request.text("role"): limits })), ..request })
}
