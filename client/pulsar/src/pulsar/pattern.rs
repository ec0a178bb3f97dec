//! Topic patterns.

use super::lookup::Client;
use crate::error::ClientError;
use base::{Domain, NamespaceName, TopicName};
use regex::Regex;
use wire::pulsar::CommandGetTopicsOfNamespace;
use wire::pulsar::command_get_topics_of_namespace::Mode;

/// A regular expression for whole topic names within one namespace.
#[derive(Debug)]
pub struct TopicPattern {
    domain: Domain,
    namespace: NamespaceName,
    local: Regex,
    /// The same pattern for full names, with which the server shortens its list.
    for_server: Option<String>,
}

impl TopicPattern {
    /// Parses `REGEX`, `tenant/namespace/REGEX` or `persistent://tenant/namespace/REGEX`.
    ///
    /// # Errors
    /// If the namespace or the regular expression is invalid.
    pub fn parse(text: &str) -> Result<Self, String> {
        let prefix = text.split_once("://").and_then(|(domain, rest)| Some((Domain::parse(domain)?, rest)));
        let (domain, rest) = prefix.unwrap_or((Domain::Persistent, text));
        let (namespace, local) = match rest.splitn(3, '/').collect::<Vec<_>>()[..] {
            [tenant, namespace, local] => (NamespaceName::new(tenant, namespace), local),
            _ => (NamespaceName::new("public", "default"), rest),
        };
        let namespace = namespace.map_err(|error| {
            format!("pattern '{text}': only the part after the namespace is a regular expression: {error}")
        })?;
        let regex = Regex::new(local).and_then(|_| Regex::new(&format!("^(?:{local})$")));
        let regex = regex.map_err(|error| format!("pattern '{text}' is not a regular expression: {error}"))?;
        // Anchors and escapes could mean something else to the server.
        let for_server = (!local.contains(['^', '$', '\\']))
            .then(|| format!("{}://{}/({local})", domain.as_str(), namespace.to_string().replace('.', "[.]")));
        Ok(Self { domain, namespace, local: regex, for_server })
    }

    fn matches(&self, topic: &TopicName) -> bool {
        !topic.is_system() && self.local.is_match(topic.partitioned().local())
    }

    /// The matching topics and partitions that exist now.
    pub(super) async fn list(&self, client: &Client) -> Result<Vec<TopicName>, ClientError> {
        let request = CommandGetTopicsOfNamespace {
            namespace: self.namespace.to_string(),
            mode: Some(if self.domain == Domain::Persistent { Mode::Persistent } else { Mode::NonPersistent } as i32),
            topics_pattern: self.for_server.clone(),
            ..CommandGetTopicsOfNamespace::default()
        };
        Ok(client.list(request).await?.into_iter().filter(|topic| self.matches(topic)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names_and_covers_partitions() {
        for text in ["a|b.", "^a$|^b.$", "public/default/a|b.", "persistent://public/default/(a|b[^/])"] {
            let pattern = TopicPattern::parse(text).unwrap();
            let matches = |name| pattern.matches(&TopicName::parse(name).unwrap());
            assert_eq!(["a", "b1-partition-3", "ab1", "b12"].map(matches), [true, true, false, false], "{text}");
            assert_eq!(pattern.namespace.to_string(), "public/default");
        }
        assert!(!TopicPattern::parse(".*").unwrap().matches(&TopicName::parse("__change_events").unwrap()));
    }

    #[test]
    fn an_invalid_pattern_names_the_cause() {
        assert!(TopicPattern::parse("a)(b").unwrap_err().contains("not a regular expression"));
        assert!(TopicPattern::parse("acme/.*/a").unwrap_err().contains("after the namespace"));
    }
}
