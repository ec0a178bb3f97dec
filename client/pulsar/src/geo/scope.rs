//! Topic selection: all topics, or one tenant, namespace or topic.

use crate::exit::Failure;
use crate::http::encode;
use crate::node::topic_path;
use base::{NamespaceName, TenantName, TopicName};

/// The parsed selection flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    All,
    Tenant(TenantName),
    Namespace(NamespaceName),
    Topic(TopicName),
}

impl Scope {
    /// At most one argument is given.
    ///
    /// # Errors
    /// If the name is invalid.
    pub fn read(tenant: Option<&str>, namespace: Option<&str>, topic: Option<&str>) -> Result<Self, Failure> {
        let scope = match (tenant, namespace, topic) {
            (Some(tenant), _, _) => Self::Tenant(TenantName::parse(tenant).map_err(Failure::usage)?),
            (_, Some(namespace), _) => Self::Namespace(NamespaceName::parse(namespace).map_err(Failure::usage)?),
            (_, _, Some(topic)) => Self::Topic(TopicName::parse(topic).map_err(Failure::usage)?),
            _ => Self::All,
        };
        Ok(scope)
    }

    /// Widens a topic, which may be missing in one region, to its namespace.
    pub fn wider(&self) -> Self {
        match self {
            Self::Topic(topic) => Self::Namespace(topic.namespace().clone()),
            other => other.clone(),
        }
    }

    /// Whether the namespace is in the scope or contains it.
    pub fn covers(&self, namespace: &NamespaceName) -> bool {
        match self {
            Self::All => true,
            Self::Tenant(tenant) => namespace.tenant() == tenant,
            Self::Namespace(own) => own == namespace,
            Self::Topic(topic) => topic.namespace() == namespace,
        }
    }

    /// The suffix for the geo status path.
    pub fn path(&self) -> String {
        match self {
            Self::All => String::new(),
            Self::Tenant(tenant) => format!("/{}", encode(tenant.as_str())),
            Self::Namespace(namespace) => format!("/{}", namespace_path(namespace)),
            Self::Topic(topic) => format!("/{}", topic_path(topic)),
        }
    }
}

pub fn namespace_path(namespace: &NamespaceName) -> String {
    let parts: Vec<String> = namespace.to_string().split('/').map(encode).collect();
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_paths_whatever_characters_they_have() {
        let path = |tenant, namespace, topic| Scope::read(tenant, namespace, topic).unwrap().path();
        assert_eq!(path(None, None, None), "");
        assert_eq!(path(Some("acme"), None, None), "/acme");
        assert_eq!(path(None, Some("acme/orders"), None), "/acme/orders");
        assert_eq!(path(None, None, Some("acme/orders/a b?")), "/persistent/acme/orders/a%20b%3F");
        assert!(Scope::read(None, Some("orders"), None).is_err());
    }
}
