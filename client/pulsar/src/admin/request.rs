//! Admin API requests, and the encoding of their path parameters.

use crate::http::encode;
use crate::pulsar::full_topic;
use serde_json::Value;

/// An admin API request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Request {
    pub method: &'static str,
    pub path: String,
    pub body: Option<Value>,
    /// A file with defaults for the body.
    pub file: Option<String>,
    /// The arguments and the flags outside of the body, by their keys.
    pub local: Value,
}

impl Request {
    pub fn new(method: &'static str, path: String, body: Option<Value>) -> Self {
        Self { method, path, body, ..Self::default() }
    }

    pub fn is(&self, key: &str) -> bool {
        self.local[key] == true
    }

    pub fn text(&self, key: &str) -> &str {
        self.local[key].as_str().unwrap_or_default()
    }
}

/// Encodes a path parameter. An empty one is rejected, since the path would then address the parent resource.
pub fn argument(name: &str, text: &str) -> Result<String, String> {
    let joined = |parts: Vec<&str>, count: usize| {
        let is_whole = parts.len() == count && !parts.contains(&"");
        is_whole.then(|| parts.into_iter().map(encode).collect::<Vec<_>>().join("/"))
    };
    match name {
        "ns" => joined(text.split('/').collect(), 2).ok_or_else(|| format!("'{text}' is not TENANT/NAMESPACE")),
        "topic" | "subject" => {
            let full = full_topic(text);
            let (domain, rest) = full.split_once("://").unwrap_or(("persistent", &full));
            let rest = joined(rest.splitn(3, '/').collect(), 3).filter(|_| base::Domain::parse(domain).is_some());
            let rest =
                rest.ok_or_else(|| format!("'{text}' is not a topic name: write persistent://tenant/namespace/topic"))?;
            Ok(if name == "topic" { format!("{domain}/{rest}") } else { rest })
        }
        "package" | "package-name" => {
            let (kind, rest) = text.split_once("://").unwrap_or_default();
            let kind = kind.to_ascii_lowercase();
            let (rest, version) = rest.split_once('@').unwrap_or((rest, "latest"));
            let version = (name == "package").then_some(version);
            let parts = [kind.as_str()].into_iter().chain(rest.split('/')).chain(version);
            joined(parts.collect(), 4 + usize::from(version.is_some())).ok_or_else(|| {
                format!("'{text}' is not a package name: write function://TENANT/NAMESPACE/NAME@VERSION")
            })
        }
        _ if text.is_empty() => Err(format!("{name} is empty")),
        // Servers decode this one twice.
        "sub" => Ok(encode(&text.replace('%', "%25").replace('+', "%2B"))),
        _ => Ok(encode(text)),
    }
}
