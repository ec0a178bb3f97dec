//! What a backup keeps of the logs that it does not copy, and its notes on the settings that it lacks.

use super::BackupJob;
use crate::groups;
use crate::manifest::{Acks, Contents, GroupPosition, Log, Subscription};
use crate::missing::Omission;
use crate::region::{REQUESTS_MAX, created_ms, has_compaction, subscriptions};
use crate::settings::Settings;
use crate::system_topics;
use base::{Position, TopicName};
use client::admin::api::{entries, strings};
use client::admin::manifest::setup;
use client::exit::Failure;
use client::http::encode;
use futures_util::{StreamExt, stream};
use parity::StateKind;

impl BackupJob<'_> {
    /// Records the subscriptions and groups of the logs that `--without` names. After a restore they get every message that is
    /// attached from tiered storage. An unreadable topic does not fail the backup.
    pub(super) async fn add_logs_without_messages(&self, contents: &mut Contents) -> Result<Vec<Omission>, Failure> {
        let mut missing = Vec::new();
        if self.options.without.is_empty() {
            return Ok(missing);
        }
        let mut names = self.region.logs(self.options.tenant.as_ref()).await?;
        names.retain(|name| self.options.without.iter().any(|part| part.covers(name)));
        missing.extend(system_topics::omissions(&names, "--without names them"));
        names.retain(|name| !name.is_system() && contents.settings.topics.contains_key(&name.partitioned()));
        // The logs come first, so that a topic that is created again meanwhile does not get the commits of the deleted one.
        let reads = stream::iter(&names).map(|name| self.log_without_messages(name)).buffered(REQUESTS_MAX);
        let logs: Vec<_> = reads.collect().await;
        let mut commits = groups::read(&self.region, names.iter().collect()).await.unwrap_or_else(|failure| {
            missing
                .push(Omission::general(format!("the Kafka groups of --without are left out: {}", failure.reason())));
            [].into()
        });
        for (name, (mut log, omission)) in names.iter().zip(logs) {
            let at_start = |(group, (offset, _)): (String, (u64, String))| {
                (
                    group,
                    GroupPosition { entry: Position::EARLIEST, skip: 0, metadata: String::new(), offset: Some(offset) },
                )
            };
            log.groups = commits.remove(name).unwrap_or_default().into_iter().map(at_start).collect();
            contents.without_messages.insert(name.clone(), log);
            missing.extend(omission.map(|text| Omission::of(name, text)));
        }
        Ok(missing)
    }

    async fn log_without_messages(&self, name: &TopicName) -> (Log, Option<String>) {
        let api = &self.region.api_once;
        let read = tokio::try_join!(subscriptions(api, name), has_compaction(api, name), created_ms(api, name));
        let (infos, is_compacted, created_ms) = match read {
            Ok(found) => found,
            Err(failure) => {
                return (
                    Log::default(),
                    Some(format!("the subscriptions of {name} are left out: {}", failure.reason())),
                );
            }
        };
        let infos = infos.into_iter().filter(|(name, _)| !tenancy::is_table_subscription(name.as_str()));
        let at_start = |(name, (properties, replicated))| {
            (name, Subscription { properties, replicated, acknowledged: Acks::default(), backlog: None })
        };
        let lost =
            format!("{name} is compacted, and tiered storage does not keep its values: leave it out of --without");
        let subscriptions = infos.map(at_start).collect();
        (Log { created_ms: created_ms.unwrap_or(0), subscriptions, ..Log::default() }, is_compacted.then_some(lost))
    }

    /// Reads the AMQP definitions of the state topics in `denied` through the admin API. Returns what is still missing.
    pub(super) async fn add_amqp_definitions(&self, denied: Vec<Omission>, contents: &mut Contents) -> Vec<Omission> {
        let mut missing = Vec::new();
        for omission in denied {
            let state = omission.topic.as_ref().filter(|topic| system_topics::is_amqp_state(topic));
            let Some(state) = state.filter(|state| contents.settings.namespaces.contains_key(state.namespace())) else {
                missing.push(omission);
                continue;
            };
            let namespace = state.namespace();
            match setup::read_amqp(&self.region.api_once, &namespace.to_string()).await {
                Ok((definitions, _)) if definitions.is_null() => missing.push(omission),
                Ok((definitions, others)) => {
                    contents.amqp.insert(namespace.clone(), definitions);
                    let text = format!(
                        "the JMS subscriptions and server-named AMQP queues of {namespace} ({}) are left out: only a super \
                         user can back them up",
                        others.len()
                    );
                    missing.extend((!others.is_empty()).then(|| Omission::of(state, text)));
                }
                Err(failure) => {
                    let reason = failure.reason();
                    let text = format!(
                        "the AMQP exchanges, bindings and queue declarations of {namespace} are left out: {reason}"
                    );
                    missing.push(Omission::of(state, text));
                }
            }
        }
        missing
    }

    /// The namespaces that another region may have taken over. Only a super user can read that.
    pub(super) async fn fenced_namespaces(&self, settings: &Settings) -> Result<Vec<Omission>, Failure> {
        let replicated = settings
            .namespaces
            .iter()
            .filter(|(_, own)| own.policies.get("replication").is_some_and(|all| strings(all).count() > 1));
        let names: std::collections::BTreeSet<_> = replicated.map(|(name, _)| name.to_string()).collect();
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let status = self.region.api.request("GET", "/admin/v2/meridian/geo/failover", None).await?.json();
        let text = |name| {
            format!("this region has lost the lease of {name}, and may lack newer messages: back up its new primary")
        };
        Ok(strings(&status["fenced"]).filter(|name| names.contains(*name)).map(text).map(Omission::general).collect())
    }

    /// Notes on what the backup lacks of each kind of state, as far as the caller may read it.
    pub(super) async fn region_notes(&self, settings: &Settings) -> Result<Vec<String>, Failure> {
        let mut notes = Vec::new();
        for kind in StateKind::ALL {
            notes.extend(match kind {
                StateKind::Policies => Box::pin(self.policy_notes(settings)).await?,
                StateKind::Revocations => self.revocation_note().await?.into_iter().collect(),
                // These are copied with each log, of which a backup has only whole transactions (`cut`).
                StateKind::Messages
                | StateKind::CompactedValues
                | StateKind::Subscriptions
                | StateKind::GroupOffsets
                | StateKind::Transactions
                | StateKind::Deletions
                | StateKind::Schemas
                // These are in the settings.
                | StateKind::Topics
                | StateKind::TopicPolicies
                | StateKind::Quotas
                | StateKind::Users | StateKind::Acls
                // Operators provide these.
                | StateKind::Ports
                | StateKind::Credentials
                | StateKind::Keys
                | StateKind::Workers
                | StateKind::ObjectStore
                | StateKind::Disk
                | StateKind::Version
                | StateKind::Clock
                | StateKind::Failover
                | StateKind::Other => Vec::new(),
            });
        }
        Ok(notes)
    }

    async fn revocation_note(&self) -> Result<Option<String>, Failure> {
        let api = &self.region.api;
        let path = "/admin/v2/meridian/revoked-tokens";
        // A tenant's admin may not read them.
        let revoked = if self.options.tenant.is_some() {
            api.request("GET", path, None).await?.json()
        } else {
            api.find(path).await?
        };
        let has_any = revoked.as_array().is_some_and(|all| !all.is_empty());
        Ok(has_any.then(|| "revoked tokens are left out: revoke them again in a restored region".to_owned()))
    }

    /// The settings that belong to this region and its nodes.
    async fn policy_notes(&self, settings: &Settings) -> Result<Vec<String>, Failure> {
        let api = &self.region.api;
        let is_whole = self.options.tenant.is_none();
        let mut notes = Vec::new();
        if is_whole {
            let dynamic = api.find("/admin/v2/brokers/configuration/values").await?;
            let names = entries(&dynamic).map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ");
            if !names.is_empty() {
                notes.push(format!("dynamic settings are left out; set them before a restore: {names}"));
            }
            let defaults = api.request("GET", "/admin/v2/meridian/default-quotas", None).await?;
            let quotas = defaults.json();
            if defaults.is_success() && entries(&quotas).next().is_some() {
                notes.push(format!("default quotas are left out; set them again in a restored region: {quotas}"));
            }
        }
        let path = format!("/admin/v2/clusters/{}/namespaceIsolationPolicies", encode(&self.region.name));
        let response = api.request("GET", &path, None).await?;
        let policies = response.json();
        if response.is_success() && entries(&policies).next().is_some() {
            let shown = if is_whole { format!(": {policies}") } else { String::new() };
            notes.push(format!("isolation policies name nodes and are left out; set them before a restore{shown}"));
        }
        for (name, namespace) in &settings.namespaces {
            if namespace.policies.get("replication").is_some_and(|regions| strings(regions).count() > 1) {
                let path =
                    format!("/admin/v2/meridian/geo/homes/{}/{}", encode(name.tenant().as_str()), encode(name.local()));
                let record = api.request("GET", &path, None).await?.json();
                notes.extend(record["home"].as_str().map(|primary| {
                    format!("the primary region of {name}, {primary}, is left out: a restored namespace has none")
                }));
            }
        }
        Ok(notes)
    }
}
