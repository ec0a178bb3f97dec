//! Cluster endpoints: the known regions and their replicator settings.
//!
//! **Invariants**
//! - I1  a region number belongs to one cluster and never changes.

use crate::cluster::placement;
use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, edit_record, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content, unset, without_nulls};
use base::{NamespaceName, RegionName};
use meta_api::Write;
use serde_json::Value;
use std::collections::BTreeSet;
use tenancy::{ClusterData, IsolationPolicies, PrimaryRecord, keys};

/// Without the witnesses: tools allow tenants on every listed cluster.
pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    let names: Vec<&RegionName> =
        context.directory().clusters().filter(|(_, data)| !data.witness).map(|(name, _)| name).collect();
    Ok(Step::Reply(json(&names)))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    let data = context.directory().cluster(&name).ok_or_else(|| missing(&name))?;
    let shown = ClusterData { announced: None, ..data.clone() };
    Ok(Step::Reply(json(&without_nulls(serde_json::json!(shown)))))
}

pub(crate) fn missing(name: &RegionName) -> ApiError {
    ApiError::new(404, format!("Cluster does not exist: {name}"))
}

pub(crate) fn create(_context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    let data = ClusterData { announced: None, ..call.optional("ClusterData")?.unwrap_or_default() };
    let key = keys::cluster_key(&name);
    edit_record(key.clone(), move |context, found| {
        if found.is_some() {
            return Err(ApiError::new(409, format!("Cluster already exists: change {name} with POST")));
        }
        check(context, &name, &data)?;
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &data)?], response: no_content() })
    })
}

pub(crate) fn update(_context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    let body = call.value();
    let new: ClusterData = call.required("ClusterData")?;
    let key = keys::cluster_key(&name);
    edit_record(key.clone(), move |context, found| {
        let old: ClusterData = decode(found.ok_or_else(|| missing(&name))?, &key)?;
        let data = merge(&name, &body, new.clone(), old.clone())?;
        check(context, &name, &data)?;
        if let Some(text) = disarming_warning(context, &name, &old, &data) {
            call.warnings.add("disarmed failover", text);
        }
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &data)?], response: no_content() })
    })
}

/// The warning for a change of another voter's record after which an automatic failover may no longer work.
fn disarming_warning(context: &Context<'_>, name: &RegionName, old: &ClusterData, new: &ClusterData) -> Option<String> {
    let namespace = first_failover_of(context, name).filter(|_| name != context.directory().cluster_name())?;
    let is_removed = |url: fn(&ClusterData) -> &Option<String>| url(old).is_some() && url(new).is_none();
    let effect = if (&old.replicator_url, &old.replicator_trust) != (&new.replicator_url, &new.replicator_trust) {
        "may no longer work if the new replicatorUrl or replicatorTrust is wrong: check that with `meridian geo status`"
    } else if is_removed(|data| &data.broker_service_url) || is_removed(|data| &data.broker_service_url_tls) {
        "can no longer redirect clients there without the removed broker URL: register it again"
    } else {
        return None;
    };
    Some(format!("{name} votes on the automatic failover of namespace {namespace}, which {effect}"))
}

/// Pulsar's tools do not send Meridian's fields, so those keep their old values when omitted.
fn merge(name: &RegionName, body: &Value, mut new: ClusterData, old: ClusterData) -> Result<ClusterData, ApiError> {
    let given = |key: &str| body.as_object().is_some_and(|body| body.keys().any(|own| own.eq_ignore_ascii_case(key)));
    if !given("replicatorUrl") {
        new.replicator_url = old.replicator_url;
    }
    if !given("replicatorTrust") {
        new.replicator_trust = old.replicator_trust;
    }
    if new.witness && !old.witness {
        return Err(ApiError::new(409, format!("{name} is a region: start the witness with another --name")));
    }
    new.witness = old.witness;
    new.announced = old.announced;
    match (new.number, old.number) {
        (Some(new), Some(old)) if new != old => Err(ApiError::new(
            409,
            format!("cluster {name} has region number {old}: a number never changes; join under a new cluster name"),
        )),
        (number, old) => {
            new.number = number.or(old);
            Ok(new)
        }
    }
}

fn check(context: &Context<'_>, name: &RegionName, data: &ClusterData) -> Result<(), ApiError> {
    if let Some(url) = data.replicator_url.as_deref().filter(|url| !url.starts_with("quic://")) {
        let shown: String = url.chars().take(200).collect();
        let reason = format!("replicatorUrl '{shown}' of cluster {name} must be quic://host:port[,host:port]");
        return Err(ApiError::bad_value(reason));
    }
    let Some(number) = data.number else { return Ok(()) };
    let options = &context.core.options;
    let local = (*name != options.region_name && options.region == number).then_some(&options.region_name);
    let mut others = context.directory().clusters();
    let taken =
        local.or_else(|| others.find(|(own, data)| *own != name && data.number == Some(number)).map(|(own, _)| own));
    match taken {
        Some(owner) => Err(ApiError::new(
            409,
            format!(
                "region number {number} belongs to cluster {owner}: give cluster {name} another regionNumber from 1 to 255"
            ),
        )),
        None => Ok(()), // I1
    }
}

/// 404, like a Pulsar cluster without a configured migration.
pub(crate) fn migration(context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    context.directory().cluster(&name).ok_or_else(|| missing(&name))?;
    Err(ApiError::new(404, format!("cluster {name} has no migration")))
}

pub(crate) fn set_migration(context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    context.directory().cluster(&name).ok_or_else(|| missing(&name))?;
    if call.flag("migrated") {
        return Err(ApiError::bad_value(format!(
            "migration of cluster {name} has no effect here: replicate its namespaces to the other region, and send their \
             clients there with `meridian geo switchover`"
        )));
    }
    Ok(Step::Reply(unset()))
}

pub(crate) fn peers(context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    let data = context.directory().cluster(&name).ok_or_else(|| missing(&name))?;
    Ok(Step::Reply(data.peer_cluster_names.as_ref().map_or_else(unset, json)))
}

pub(crate) fn set_peers(_context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    let peers: BTreeSet<RegionName> = call.optional("list of clusters")?.unwrap_or_default();
    let key = keys::cluster_key(&name);
    edit_record(key.clone(), move |context, found| {
        let mut data: ClusterData = decode(found.ok_or_else(|| missing(&name))?, &key)?;
        let wrong = peers.iter().find(|peer| **peer == name || context.directory().cluster(peer).is_none());
        if let Some(peer) = wrong {
            let reason = if *peer == name {
                format!("{name} itself can't be part of peer-list")
            } else {
                format!("Peer cluster {peer} does not exist")
            };
            return Err(ApiError::bad_value(reason));
        }
        data.peer_cluster_names = Some(peers.clone()).filter(|peers| !peers.is_empty());
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &data)?], response: no_content() })
    })
}

pub(crate) fn delete(_context: &Context<'_>, call: Call) -> Next {
    let name = call.cluster()?;
    placement::read(keys::isolation_key(&name), move |_, policies: Option<IsolationPolicies>| {
        match policies.unwrap_or_default().keys().next() {
            Some(policy) => {
                Err(ApiError::bad_value(format!("Cluster not empty: delete isolation policy {policy} of {name} first")))
            }
            None => delete_records(name),
        }
    })
}

fn delete_records(name: RegionName) -> Next {
    let key = keys::cluster_key(&name);
    edit_record(key.clone(), move |context, found| {
        found.ok_or_else(|| missing(&name))?;
        let directory = context.directory();
        if *directory.cluster_name() == name {
            return Err(ApiError::bad_value(format!(
                "cluster {name} is this region itself and cannot be removed from it"
            )));
        }
        if let Some((user, _)) =
            directory.namespaces().find(|(_, record)| record.policies.replication_clusters.contains(&name))
        {
            let reason = format!("Cluster not empty: namespace {user} is replicated in {name}; remove it there first");
            return Err(ApiError::bad_value(reason));
        }
        require_no_voter(context, &name)?;
        let gone = [key.clone(), keys::isolation_key(&name), keys::failure_domains_key(&name)];
        Ok(Edit { compare: Vec::new(), writes: gone.map(|key| Write::Delete { key }).into(), response: no_content() })
    })
}

/// The first namespace on whose running automatic failover a region or witness votes.
fn first_failover_of<'a>(context: &'a Context<'_>, name: &RegionName) -> Option<&'a NamespaceName> {
    let votes =
        |record: &PrimaryRecord| record.running_failover().is_some_and(|auto| auto.settings.voters.contains(name));
    context.directory().primaries(None).find(|(_, record)| votes(record)).map(|(namespace, _)| namespace)
}

/// A voter that is removed would still count towards the majority.
pub(crate) fn require_no_voter(context: &Context<'_>, name: &RegionName) -> Result<(), ApiError> {
    first_failover_of(context, name).map_or(Ok(()), |namespace| {
        Err(ApiError::bad_value(format!(
            "{name} votes on the automatic failover of namespace {namespace}: run `meridian geo pause-failover` first"
        )))
    })
}
