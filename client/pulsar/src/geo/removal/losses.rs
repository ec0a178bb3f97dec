//! The messages of a removed region that the remaining ones would never receive.

use crate::exit::Failure;
use crate::geo::protect::{Regions, require_success};
use crate::geo::scope::namespace_path;
use api::late::LateStatus;
use base::{NamespaceName, RegionName, TopicName};
use parity::{DrainStatus, ReceivedStatus, pluralize};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Losses {
    /// The removed region has reported its backlog. Otherwise it may have messages that no other region knows of.
    pub is_complete: bool,
    /// If it has not: when a remaining region last heard from it, in Unix milliseconds.
    pub last_heard_ms: Option<u64>,
    /// Those that waiting would avoid.
    pub known: Vec<String>,
}

pub(super) async fn assess(
    regions: &Regions,
    removed: &RegionName,
    remaining: &[RegionName],
    namespaces: &BTreeSet<NamespaceName>,
) -> Result<Losses, Failure> {
    let mut losses = Losses { is_complete: regions.topology.http(removed).is_ok(), ..Losses::default() };
    for namespace in namespaces {
        let drain = if losses.is_complete { report(regions, removed, "drain", namespace).await? } else { None };
        match drain {
            Some(drain) => {
                losses.add_backlog(namespace, removed, &drain);
                let late = report(regions, removed, "late", namespace).await?;
                losses.add_late(namespace, removed, &late.unwrap_or_default());
            }
            // A region that has lost its disks responds, and lacks the namespace.
            None => losses.compare_received(regions, removed, remaining, namespace).await?,
        }
    }
    Ok(losses)
}

/// `None` if the region does not have the namespace.
async fn report<T: DeserializeOwned>(
    regions: &Regions,
    region: &RegionName,
    kind: &str,
    namespace: &NamespaceName,
) -> Result<Option<T>, Failure> {
    let response =
        regions.send(region, "GET", &format!("meridian/geo/{kind}/{}", namespace_path(namespace)), None).await?;
    if response.status == 404 {
        return Ok(None);
    }
    serde_json::from_value(require_success(region, &response)?)
        .map_err(|error| Failure::refused(format!("cannot parse the response of region {region}: {error}")))
}

impl Losses {
    fn add_backlog(&mut self, namespace: &NamespaceName, removed: &RegionName, drain: &DrainStatus) {
        for (region, backlog) in drain.behind.iter().filter(|(_, backlog)| backlog.messages > 0) {
            let messages = pluralize(backlog.messages, "message");
            self.known.push(format!("region {region} lacks {messages} of {namespace} from region {removed}"));
        }
        if drain.producers > 0 {
            self.known.push(format!("{namespace} has clients in region {removed}, whose messages would stay there"));
        }
    }

    fn add_late(&mut self, namespace: &NamespaceName, removed: &RegionName, late: &BTreeMap<TopicName, LateStatus>) {
        let held: u64 = late.values().flat_map(|status| status.held.values()).map(|held| held.messages).sum();
        if held > 0 {
            let messages = pluralize(held, "late message");
            self.known.push(format!(
                "region {removed} holds {messages} of {namespace}, which `meridian geo late` must publish or drop first"
            ));
        }
        if late.values().any(|status| status.is_publishing) {
            self.known.push(format!("region {removed} is still sending late messages of {namespace} to its primary"));
        }
    }

    /// The remaining regions pass a lost region's messages on to each other only until it is removed.
    async fn compare_received(
        &mut self,
        regions: &Regions,
        removed: &RegionName,
        remaining: &[RegionName],
        namespace: &NamespaceName,
    ) -> Result<(), Failure> {
        let mut received = BTreeMap::new();
        for region in remaining {
            let all: Option<BTreeMap<RegionName, ReceivedStatus>> = report(regions, region, "heard", namespace).await?;
            received.extend(all.and_then(|mut all| all.remove(removed)).map(|status| (region, status)));
        }
        for (region, own) in &received {
            self.last_heard_ms = self.last_heard_ms.max(own.last_heard_ms);
            let ahead =
                received.iter().find_map(|(other, theirs)| Some((other, *theirs.topics_ahead_of(Some(own)).first()?)));
            if let Some((other, topic)) = ahead {
                self.known.push(format!(
                    "region {region} lacks messages of {topic} from region {removed}, which region {other} has not passed on yet"
                ));
            }
        }
        Ok(())
    }
}
