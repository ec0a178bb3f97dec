//! Apache Pulsar, or another Meridian, as the source.

mod feed;
mod policies;
mod schemas;

use crate::endpoint::{CLIENT_NAME, Endpoint, namespace_path, subscription_path};
use crate::source::{Context, Cursor, Feed, Listing, Observation, Pending, Source, collect};
use crate::spans::{Spans, positions_after};
use backup::shared::path_of;
use base::{NamespaceName, Position, TopicName};
use client::access::ClientConfig;
use client::admin::api::{entries, strings};
use client::exit::Failure;
use client::http::encode;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const COMPACTION: &str = "__compaction";

pub(crate) struct PulsarSource<'a> {
    context: &'a Context<'a>,
    endpoint: Endpoint,
    /// The broker's configuration.
    defaults: Value,
    schemas: schemas::Schemas<'a>,
}

impl<'a> PulsarSource<'a> {
    pub(crate) async fn open(context: &'a Context<'a>, access: &ClientConfig) -> Result<Self, Failure> {
        if access.service == context.options.target.service || access.web == context.options.target.web {
            return Err(Failure::usage(
                "the source is also the target; name the target with --service-url and --admin-url",
            ));
        }
        let endpoint = Endpoint::new("source", access);
        endpoint.check().await?;
        let filter = &context.options.filter;
        let tenants = filter.tenants.iter().map(|name| ("tenant", name.to_string()));
        for (kind, name) in tenants.chain(filter.namespaces.iter().map(|name| ("namespace", name.to_string()))) {
            let path = name.split('/').map(encode).collect::<Vec<_>>().join("/");
            if endpoint.find(&format!("/admin/v2/{kind}s/{path}")).await?.is_null() {
                return Err(Failure::usage(format!(
                    "the source has no {kind} {name}; check --{kind} and --from-admin"
                )));
            }
        }
        let defaults = endpoint.find("/admin/v2/brokers/configuration/runtime").await?;
        context.warn("message IDs change: a reader or a seek with an ID of the source starts at the first message");
        context
            .warn("a partly acknowledged batch is delivered whole; TTL and retention count from the time of the copy");
        context.warn("functions, connectors, packages and credentials are not copied");
        Ok(Self { context, endpoint, defaults, schemas: schemas::Schemas::new(context) })
    }

    async fn namespaces(&self) -> Result<Vec<NamespaceName>, Failure> {
        let filter = &self.context.options.filter;
        let mut tenants: Vec<_> = filter.tenants.iter().map(ToString::to_string).collect();
        if tenants.is_empty() && filter.namespaces.is_empty() {
            let all = self.endpoint.get("/admin/v2/tenants").await?;
            tenants.extend(strings(&all).filter(|name| *name != "pulsar").map(str::to_owned));
        }
        let list = async |tenant: &String| self.endpoint.get(&format!("/admin/v2/namespaces/{}", encode(tenant))).await;
        let mut namespaces = filter.namespaces.clone();
        for name in
            collect(tenants.iter().map(list)).await?.iter().flat_map(strings).filter(|name| *name != "public/functions")
        {
            let left_out = |error| self.context.warn(format!("namespace {name} is left out: {error}"));
            namespaces.extend(NamespaceName::parse(name).map_err(left_out));
        }
        Ok(namespaces)
    }

    async fn topics(&self, namespace: &NamespaceName) -> Result<BTreeMap<TopicName, u32>, Failure> {
        let mut topics = BTreeMap::new();
        for (domain, end) in [("persistent", ""), ("persistent", "/partitioned"), ("non-persistent", "/partitioned")] {
            let listed = self.endpoint.get(&(namespace_path(&format!("/admin/v2/{domain}"), namespace) + end)).await?;
            let parse = |name| {
                TopicName::parse(name).map_err(|error| self.context.warn(format!("topic {name} is left out: {error}")))
            };
            let is_wanted =
                |topic: &TopicName| !topic.is_system() && self.context.options.filter.selects(&topic.partitioned());
            let counts = strings(&listed).flat_map(parse).filter(is_wanted).map(async |topic| {
                let metadata = if end.is_empty() {
                    Value::Null
                } else {
                    self.endpoint.get(&format!("{}/partitions", path_of(&topic))).await?
                };
                // A partition can outlive its topic's metadata.
                let count = metadata["partitions"]
                    .as_u64()
                    .map(|count| count as u32)
                    .or_else(|| topic.partition()?.checked_add(1));
                Ok((topic.partitioned(), count.unwrap_or(0)))
            });
            for (topic, count) in collect(counts).await? {
                topics.entry(topic).and_modify(|known| *known = count.max(*known)).or_insert(count);
            }
        }
        Ok(topics)
    }

    /// A backlog over a quota would block the source's producers, or evict the messages of its consumers.
    async fn create_hold(&self, partition: &TopicName) -> Result<(), Failure> {
        let default =
            |unit: &str| self.defaults[format!("backlogQuotaDefaultLimit{unit}")].as_str()?.parse::<f64>().ok();
        let mut is_limited = ["Bytes", "GB", "Second"].into_iter().filter_map(default).any(|limit| limit > 0.0);
        let topic = path_of(&partition.partitioned());
        let namespace = namespace_path("/admin/v2/namespaces", partition.namespace());
        // With `applied=true`, Pulsar would add its defaults to the namespace's cached policies.
        for (path, query) in [(&namespace, ""), (&topic, ""), (&topic, "?isGlobal=true")] {
            let quotas = self.endpoint.find(&format!("{path}/backlogQuotaMap{query}")).await?;
            is_limited |= entries(&quotas)
                .any(|(_, quota)| quota["limitSize"].as_i64().max(quota["limitTime"].as_i64()) > Some(0));
        }
        if is_limited {
            return Err(Failure::refused("it has a backlog quota"));
        }
        // The subscription would recreate a topic that was deleted since the listing.
        if partition.partition().is_none() && self.endpoint.find(&format!("{topic}/subscriptions")).await?.is_null() {
            return Ok(());
        }
        self.endpoint.create_subscription(partition, CLIENT_NAME, &json!({})).await
    }

    fn cursors(&self, partition: &TopicName, stats: &Value, internal: &Value) -> BTreeMap<String, Cursor> {
        let cursors = entries(&internal["cursors"]).filter_map(|(key, cursor)| {
            // Pulsar shows the names of cursors URL-encoded.
            let decoded = percent_decode_str(&key.replace('+', " ")).decode_utf8_lossy().into_owned();
            let name = if stats["subscriptions"].get(key).is_some() { key.clone() } else { decoded };
            let subscription = stats["subscriptions"].get(&name).filter(|one| one["isDurable"] != false && one["durable"] != false)?;
            let bounds: Vec<_> = positions_after(&cursor["individuallyDeletedMessages"]).collect();
            let acknowledged: Vec<_> = bounds.as_chunks().0.iter().map(|[start, end]| *start..*end).collect();
            if cursor["totalNonContiguousDeletedMessagesRange"].as_u64() > Some(acknowledged.len().max(1_000) as u64) {
                self.context.warn(format!("{partition}: the source lists only some acknowledgements of {name}; the other messages are delivered again"));
            }
            let next = positions_after(&cursor["markDeletePosition"]).next()?;
            Some((name, Cursor { next, acknowledged, metadata: subscription["subscriptionProperties"].clone() }))
        });
        cursors.filter(|(name, _)| name != COMPACTION && !name.starts_with("__table_")).collect()
    }
}

impl Source for PulsarSource<'_> {
    fn list(&self) -> Pending<'_, Listing> {
        Box::pin(async {
            let lists =
                self.namespaces().await?.into_iter().map(async |name| Ok((name.clone(), self.topics(&name).await?)));
            let takes_empty = self.context.options.filter.topics.is_empty();
            Ok(collect(lists).await?.into_iter().filter(|(_, topics)| takes_empty || !topics.is_empty()).collect())
        })
    }

    fn namespace<'a>(&'a self, name: &'a NamespaceName) -> Pending<'a, Value> {
        Box::pin(async move {
            // Only Meridian has this route.
            let path = namespace_path("/admin/v2/kafka", name) + "/groups?lag=false";
            if self.endpoint.find(&path).await.is_ok_and(|page| page["groups"].get(0).is_some()) {
                self.context.warn(format!("{name}: Kafka groups are copied only with --from kafka://"));
            }
            policies::of_namespace(self.context, &self.endpoint, name, &self.defaults).await
        })
    }

    fn topic<'a>(&'a self, name: &'a TopicName) -> Pending<'a, Value> {
        Box::pin(async move {
            let settings = policies::of_topic(self.context, &self.endpoint, name).await?;
            if settings["properties"].get(api::offsets::KAFKA_TOPIC).is_some() {
                self.context.warn(format!(
                    "{name} is a Kafka topic: its offsets can change, and deleted records can be back; copy it with --from kafka://"
                ));
            }
            Ok(settings)
        })
    }

    fn copy_schemas<'a>(&'a self, topics: &'a [TopicName]) -> Pending<'a, ()> {
        Box::pin(async { collect(topics.iter().map(|topic| self.schemas.copy(&self.endpoint, topic))).await.map(drop) })
    }

    fn observe<'a>(&'a self, partition: &'a TopicName) -> Pending<'a, Observation> {
        Box::pin(async move {
            let internal = self.endpoint.find(&format!("{}/internalStats", path_of(partition))).await?;
            let stats =
                self.endpoint.find(&format!("{}/stats?subscriptionBacklogSize=false", path_of(partition))).await?;
            let spans = Spans::of_stats(&internal);
            let mut cursors = self.cursors(partition, &stats, &internal);
            let end = positions_after(&internal["lastConfirmedEntry"]).next().unwrap_or(Position::EARLIEST);
            if stats["subscriptions"][CLIENT_NAME]["totalMsgExpired"].as_u64() > Some(0) {
                self.context.warn(format!(
                    "{partition}: the source's TTL expires messages, which it may delete before they are copied"
                ));
            }
            if stats["deduplicationStatus"].as_str().is_some_and(|status| status != "Disabled") {
                self.context.warn(format!(
                    "{}: its deduplication state is not copied, so a message that a producer sends again after the switch \
                     can be stored twice; let its producers flush before they stop",
                    partition.partitioned()
                ));
            }
            let mut others = entries(&stats["subscriptions"]).filter(|(name, _)| !name.starts_with(CLIENT_NAME));
            Ok(Observation {
                log: spans.position(0).unwrap_or(end)..end,
                spans,
                held_from: cursors.remove(CLIENT_NAME).map(|cursor| cursor.next),
                cursors,
                has_clients: stats["publishers"].get(0).is_some()
                    || others.any(|(_, one)| one["consumers"].get(0).is_some()),
                has_open_transaction: stats["ongoingTxnCount"].as_u64() > Some(0),
                is_compacted: internal["cursors"].get(COMPACTION).is_some()
                    || internal["compactedLedger"]["entries"].as_i64() > Some(0),
                is_terminated: internal["state"] == "Terminated",
            })
        })
    }

    fn open<'a>(&'a self, partition: &'a TopicName, seen: &Observation, from: Position) -> Box<dyn Feed + 'a> {
        Box::new(feed::PulsarFeed::new(&self.endpoint, &self.schemas, partition, seen, from))
    }

    fn hold<'a>(&'a self, partition: &'a TopicName, seen: &'a Observation, next: Position) -> Pending<'a, ()> {
        Box::pin(async move {
            let held = match seen.held_from {
                None => {
                    // The topic may have been recreated, with other schemas under the same versions.
                    self.schemas.forget(&partition.partitioned());
                    self.create_hold(partition).await
                }
                Some(held) if held < next => {
                    self.endpoint
                        .acknowledge(partition, CLIENT_NAME, Some(next.previous()), &mut std::iter::empty())
                        .await
                }
                Some(_) => Ok(()),
            };
            match held {
                Err(failure) if !failure.is_unreachable() => {
                    let topic = partition.partitioned();
                    self.context.warn(format!(
                        "{topic}: only the source's retention keeps acknowledged messages for the copy: {failure}"
                    ));
                    Ok(())
                }
                other => other,
            }
        })
    }

    fn release<'a>(&'a self, partition: &'a TopicName) -> Pending<'a, ()> {
        let path = subscription_path(partition, CLIENT_NAME) + "?force=true";
        Box::pin(async move { self.endpoint.request("DELETE", &path, None, &[404]).await.map(drop) })
    }
}
