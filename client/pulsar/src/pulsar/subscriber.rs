//! A consumer of several topics and topic patterns, which also subscribes to topics and partitions that are created later.

use super::connection::unexpected;
use super::consumer::Create;
use super::pool::{Layout, is_throttled};
use super::{Consumer, ConsumerOptions, Received};
use crate::access::{Caller, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use base::{Domain, NamespaceName, TopicName};
use regex::Regex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use wire::pulsar::CommandGetTopicsOfNamespace;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_get_topics_of_namespace::Mode;
use wire::pulsar::command_subscribe::InitialPosition;

/// How often to look for new topics.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);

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
    async fn list(&self, consumer: &mut Consumer) -> Result<Vec<TopicName>, ClientError> {
        let connection = consumer.pool.any();
        let request_id = connection.next_request();
        let request = CommandGetTopicsOfNamespace {
            request_id,
            namespace: self.namespace.to_string(),
            mode: Some(if self.domain == Domain::Persistent { Mode::Persistent } else { Mode::NonPersistent } as i32),
            topics_pattern: self.for_server.clone(),
            ..CommandGetTopicsOfNamespace::default()
        };
        let Command::GetTopicsOfNamespaceResponse(list) = connection.call(&request.into(), request_id).await? else {
            return Err(unexpected("a topic listing"));
        };
        Ok(list
            .topics
            .iter()
            .filter_map(|name| TopicName::parse(name).ok())
            .filter(|name| self.matches(name))
            .collect())
    }
}

/// The topics to consume.
#[derive(Debug, Default)]
pub struct Selection {
    /// Full names.
    pub topics: Vec<String>,
    pub patterns: Vec<TopicPattern>,
    /// Waits for a missing topic instead of creating it.
    pub waits_for_missing: bool,
    /// Finds out whether the subscription exists, which costs a request per partition.
    pub detects_existing: bool,
}

/// What [`Subscriber::open`] found.
#[derive(Debug, Default)]
pub struct Subscribed {
    /// The named topics that did not exist.
    pub missing: Vec<String>,
    /// The topics and partitions that are consumed.
    pub topics: Vec<TopicName>,
    /// With `detects_existing`: the subscription existed on at least one of them.
    pub existed: bool,
}

#[derive(Debug)]
pub struct Subscriber {
    pub consumer: Consumer,
    patterns: Vec<TopicPattern>,
    /// Named topics that do not exist yet.
    awaited: Vec<String>,
    /// Named topics that have partitions, with their number.
    partitioned: BTreeMap<String, usize>,
    next_discovery: Instant,
}

impl Subscriber {
    /// Connects and subscribes to the selected topics.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn open(
        url: &ServiceUrl,
        caller: &Caller,
        selection: Selection,
        options: &ConsumerOptions,
    ) -> Result<(Self, Subscribed), ClientError> {
        let Selection { topics, patterns, waits_for_missing, detects_existing } = selection;
        let mut consumer = Consumer::connect(url, caller, options).await?;
        // A matching topic may be deleted at any time.
        consumer.survives_close = !patterns.is_empty();
        let (mut found, mut awaited, mut partitioned) = (Subscribed::default(), Vec::new(), BTreeMap::new());
        for topic in topics {
            let layout = consumer.pool.layout(&topic, !waits_for_missing).await?;
            found.missing.extend(layout.was_missing.then(|| topic.clone()));
            if layout.was_missing && waits_for_missing {
                // Fails if the namespace does not exist either.
                consumer.pool.any().server_of(&topic).await?;
                awaited.push(topic);
            } else {
                partitioned.extend(partition_count(&topic, &layout));
                found.topics.extend(layout.topics);
            }
        }
        let named = found.topics.len();
        for pattern in &patterns {
            found.topics.extend(pattern.list(&mut consumer).await?);
        }
        if detects_existing && options.durable {
            let persistent: Vec<_> = found.topics.iter().filter(|topic| topic.is_persistent()).cloned().collect();
            found.existed = consumer.subscribe(&persistent, options.from, Create::Nothing).await? > 0;
        }
        let (named, matched) = found.topics.split_at(named);
        consumer.subscribe(named, options.from, Create::TopicAndSubscription).await?;
        consumer.subscribe(matched, options.from, Create::Subscription).await?;
        consumer.record_start().await?;
        Ok((
            Self { consumer, patterns, awaited, partitioned, next_discovery: clock::now() + DISCOVERY_INTERVAL },
            found,
        ))
    }

    /// Connects and subscribes again, and follows a redirect to another region.
    ///
    /// # Errors
    /// [`ClientError`], also if a named topic or its subscription was deleted; the call may be repeated.
    pub async fn reconnect(&mut self) -> Result<(), ClientError> {
        self.consumer.reconnect().await?;
        self.discover().await
    }

    /// The next message, or `None` if none arrives within `limit`.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn next(&mut self, limit: Option<Duration>) -> Result<Option<Received>, ClientError> {
        let mut deadline = limit.and_then(|limit| clock::now().checked_add(limit));
        loop {
            let is_watching = !(self.patterns.is_empty() && self.awaited.is_empty() && self.partitioned.is_empty());
            let now = clock::now();
            if is_watching && now >= self.next_discovery {
                Box::pin(self.discover()).await?;
                // Subscribing is not time spent waiting for a message.
                deadline = deadline.and_then(|deadline| deadline.checked_add(now.elapsed()));
            }
            let Some(wake) = deadline.into_iter().chain(is_watching.then_some(self.next_discovery)).min() else {
                return self.consumer.next().await.map(Some);
            };
            match tokio::time::timeout_at(wake.into(), self.consumer.next()).await {
                Ok(message) => return message.map(Some),
                Err(_) if Some(wake) == deadline => return Ok(None),
                Err(_) => (),
            }
        }
    }

    /// Subscribes to new topics and partitions. They are read from the start, since all their messages are newer than this consumer.
    async fn discover(&mut self) -> Result<(), ClientError> {
        let (mut topics, mut awaited) = (Vec::new(), Vec::new());
        for topic in &self.awaited {
            match self.consumer.pool.layout(topic, false).await? {
                layout if layout.was_missing => awaited.push(topic.clone()),
                layout => {
                    self.partitioned.extend(partition_count(topic, &layout));
                    topics.extend(layout.topics);
                }
            }
        }
        self.consumer.subscribe(&topics, InitialPosition::Earliest, Create::TopicAndSubscription).await?;
        self.awaited = awaited;
        for (topic, count) in &mut self.partitioned {
            let added = match self.consumer.pool.layout(topic, false).await {
                Ok(layout) => layout.topics.into_iter().skip(*count).collect::<Vec<_>>(),
                // The next round asks again.
                Err(error) if is_throttled(&error) => continue,
                Err(error) => return Err(error),
            };
            if !added.is_empty() {
                self.consumer.subscribe(&added, InitialPosition::Earliest, Create::TopicAndSubscription).await?;
                *count += added.len();
            }
        }
        for pattern in &self.patterns {
            let topics = pattern.list(&mut self.consumer).await?;
            self.consumer.subscribe(&topics, InitialPosition::Earliest, Create::Subscription).await?;
        }
        self.next_discovery = clock::now() + DISCOVERY_INTERVAL;
        Ok(())
    }
}

/// `None` unless `topic` names a partitioned topic as a whole.
fn partition_count(topic: &str, layout: &Layout) -> Option<(String, usize)> {
    let is_partitioned = layout.topics.first().is_some_and(|first| first.to_string() != topic);
    is_partitioned.then(|| (topic.to_owned(), layout.topics.len()))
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
