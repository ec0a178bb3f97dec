//! What to migrate, from where and to where.

use crate::kafka_login::SaslOptions;
use base::{NamespaceName, TenantName, TopicName};
use client::access::{Caller, ClientConfig, Security};
use regex::Regex;

pub struct Options {
    pub origin: Origin,
    pub target: ClientConfig,
    pub filter: Filter,
    /// Partitions that are copied concurrently.
    pub jobs: usize,
    /// Finishes when the target has caught up.
    pub once: bool,
    /// Reads both sides again before it finishes.
    pub verify: bool,
    /// Continues after Kafka has deleted records that were not copied yet.
    pub accept_gaps: bool,
}

pub enum Origin {
    Pulsar(ClientConfig),
    Kafka(Box<KafkaOptions>),
    RabbitMq(Box<RabbitOptions>),
}

pub struct RabbitOptions {
    /// `HOST:PORT`.
    pub address: String,
    pub security: Security,
    /// The management API. Its TLS settings also apply to AMQP.
    pub management: ClientConfig,
    pub user: String,
    pub password: String,
    pub virtual_host: String,
    pub namespace: NamespaceName,
    /// Otherwise only the definitions are copied, and the source does not change.
    pub moves_messages: bool,
    pub accepts_delivery_limits: bool,
}

pub struct KafkaOptions {
    /// `HOST:PORT`, separated by commas.
    pub bootstrap: String,
    pub uses_tls: bool,
    /// The TLS settings, and the credentials for the registry.
    pub caller: Caller,
    pub sasl: SaslOptions,
    pub registry_url: Option<String>,
    /// The namespace that gets the topics.
    pub namespace: NamespaceName,
}

/// Without tenants and namespaces it selects all namespaces, and without `topics` all their topics.
#[derive(Debug, Default)]
pub struct Filter {
    pub tenants: Vec<TenantName>,
    pub namespaces: Vec<NamespaceName>,
    pub topics: Vec<Regex>,
    pub excluded: Vec<Regex>,
}

/// A regular expression that must match a whole name.
pub fn pattern(text: &str) -> Result<Regex, String> {
    let whole = Regex::new(text.trim()).and_then(|valid| Regex::new(&format!("^(?:{valid})$")));
    whole.map_err(|error| format!("write a regular expression, such as 'orders.*': {error}"))
}

impl Filter {
    pub(crate) fn selects(&self, topic: &TopicName) -> bool {
        let names = [topic.local().to_owned(), format!("{}/{}", topic.namespace(), topic.local()), topic.to_string()];
        self.selects_any(&names)
    }

    pub(crate) fn selects_any(&self, names: &[String]) -> bool {
        let matches = |pattern: &Regex| names.iter().any(|name| pattern.is_match(name));
        (self.topics.is_empty() || self.topics.iter().any(matches)) && !self.excluded.iter().any(matches)
    }
}
