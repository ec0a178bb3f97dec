//! Apache Kafka as the source.

mod configs;
mod feed;
mod registry;

use crate::options::KafkaOptions;
use crate::source::{Context, Cursor, Feed, Listing, Observation, Pending, Source, collect};
use crate::spans::at_offset;
use base::{Domain, NamespaceName, Position, SubscriptionName, TopicName};
use client::exit::Failure;
use feed::{KafkaFeed, failure};
use kafka_client::admin::{self, Bound, Metadata, Partition};
use kafka_client::{Address, Cluster, Config, Dialer, Fetcher};
use registry::Registry;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeMap;
use tokio::net::TcpStream;

type Commits = BTreeMap<Partition, BTreeMap<String, Cursor>>;

pub(crate) struct KafkaSource<'a> {
    context: &'a Context<'a>,
    namespace: &'a NamespaceName,
    cluster: Cluster,
    registry: Option<Registry>,
    /// Both as of the start of the round.
    metadata: RefCell<Metadata>,
    commits: RefCell<Commits>,
}

fn in_kafka(name: &TopicName) -> Partition {
    Partition { topic: name.partitioned().local().into(), index: name.partition().unwrap_or(0).cast_signed() }
}

impl<'a> KafkaSource<'a> {
    pub(crate) fn new(context: &'a Context<'a>, options: &'a KafkaOptions) -> Result<Self, Failure> {
        let bootstrap: Vec<_> =
            options.bootstrap.split(',').map(Address::parse).collect::<Result<_, _>>().map_err(Failure::usage)?;
        let tls = options.uses_tls.then(|| options.caller.tls()).transpose().map_err(Failure::config)?;
        let dialer: Dialer = Box::new(|to| {
            Box::pin(async move { TcpStream::connect((&*to.host, to.port)).await.map_err(|error| error.to_string()) })
        });
        let login = options.sasl.login(&bootstrap, options.uses_tls)?;
        options.sasl.warnings(options.uses_tls).into_iter().for_each(|warning| context.warn(warning));
        let cluster = Cluster::new(Config { bootstrap, dialer, tls, login });
        let registry = options.registry_url.as_deref().map(|url| Registry::new(url, options)).transpose()?;
        context.warn(
            "ACLs, users, quotas and transactional IDs are not copied; retention counts from the time of the copy",
        );
        if registry.is_none() {
            context.warn("schemas are not copied without --from-registry");
        }
        Ok(Self {
            context,
            namespace: &options.namespace,
            cluster,
            registry,
            metadata: RefCell::default(),
            commits: RefCell::default(),
        })
    }

    async fn read_commits(&self, brokers: &[Address]) -> Result<Commits, Failure> {
        let lists =
            collect(brokers.iter().map(async |broker| admin::groups(&self.cluster, broker).await.map_err(failure)))
                .await?;
        let reads = lists.iter().flatten().map(async |(group, protocol)| {
            if protocol == "share" {
                self.context.warn(format!(
                    "the position of share group {group} is not copied; before its members start, reset its offsets in the \
                     target, or it skips the copied records"
                ));
                return Ok((group, Vec::new()));
            }
            if let Err(error) = SubscriptionName::parse(group) {
                self.context.warn(format!("group {group:?} is left out, and needs another name: {}", error.rule));
                return Ok((group, Vec::new()));
            }
            Ok((group, admin::commits(&self.cluster, group, None).await.map_err(failure)?))
        });
        let mut all = Commits::new();
        for (group, commits) in collect(reads).await? {
            for commit in commits {
                let cursor = Cursor {
                    next: at_offset(commit.offset),
                    acknowledged: Vec::new(),
                    metadata: commit.metadata.into(),
                };
                all.entry(commit.partition).or_default().insert(group.clone(), cursor);
            }
        }
        Ok(all)
    }
}

impl Source for KafkaSource<'_> {
    fn list(&self) -> Pending<'_, Listing> {
        Box::pin(async {
            let metadata = admin::metadata(&self.cluster, None).await.map_err(failure)?;
            let mut topics = BTreeMap::new();
            for Partition { topic, .. } in metadata.partitions.keys() {
                match TopicName::new(Domain::Persistent, self.namespace.clone(), topic) {
                    Ok(name) if !self.context.options.filter.selects(&name) => (),
                    Ok(name) if name.partition().is_none() && !name.is_system() => {
                        *topics.entry(name).or_default() += 1
                    }
                    _ => self
                        .context
                        .warn(format!("topic {topic} is left out: its name is reserved, or ends in -partition-N")),
                }
            }
            self.commits.replace(self.read_commits(&metadata.brokers).await?);
            self.metadata.replace(metadata);
            Ok(Listing::from([(self.namespace.clone(), topics)]))
        })
    }

    fn namespace<'a>(&'a self, _: &'a NamespaceName) -> Pending<'a, Value> {
        Box::pin(async {
            if let Some(registry) = &self.registry {
                registry.subjects(self.context).await?; // A wrong URL fails the plan.
            }
            Ok(json!({}))
        })
    }

    fn topic<'a>(&'a self, name: &'a TopicName) -> Pending<'a, Value> {
        Box::pin(async move {
            let found = admin::configs(&self.cluster, name.local()).await.map_err(failure)?;
            let (settings, ignored) = configs::translate(&found);
            if !ignored.is_empty() {
                self.context.warn(format!(
                    "topic {}: the target has no equivalent of {}",
                    name.local(),
                    ignored.join(", ")
                ));
            }
            if found.get("cleanup.policy").is_some_and(|policy| policy.value.contains("compact")) {
                self.context.warn(
                    "a compacted topic keeps deleted keys if the copy pauses for longer than its delete.retention.ms",
                );
            }
            Ok(settings)
        })
    }

    fn copy_schemas<'a>(&'a self, _: &'a [TopicName]) -> Pending<'a, ()> {
        Box::pin(async {
            let Some(registry) = &self.registry else { return Ok(()) };
            registry.copy(self.context).await
        })
    }

    fn observe<'a>(&'a self, name: &'a TopicName) -> Pending<'a, Observation> {
        Box::pin(async move {
            let partition = in_kafka(name);
            let leader = self.metadata.borrow().leader(&partition).map_err(failure)?.clone();
            let offset = async |bound| admin::offset(&self.cluster, &leader, &partition, bound).await.map_err(failure);
            let start = offset(Bound::Start).await?;
            let end = offset(Bound::HighWatermark).await?;
            let stable = offset(Bound::LastStable).await?;
            let cursors = self.commits.borrow().get(&partition).cloned().unwrap_or_default();
            let log = at_offset(start)..at_offset(stable);
            let mut seen = Observation { log, cursors, has_open_transaction: stable < end, ..Observation::default() };
            seen.spans.push(seen.log.start, end.max(stable).abs_diff(start));
            Ok(seen)
        })
    }

    fn open<'a>(&'a self, name: &'a TopicName, seen: &Observation, from: Position) -> Box<dyn Feed + 'a> {
        let partition = in_kafka(name);
        let offsets = from.max(seen.log.start).entry.0..seen.log.end.entry.0;
        let leader = self.metadata.borrow().leader(&partition).cloned();
        let fetcher = leader.map(|leader| Fetcher::new(&self.cluster, leader, [(partition, offsets.start)].into()));
        Box::new(KafkaFeed { fetcher, offsets })
    }
}
