//! Conflict resolution for records from other regions, one function per kind of record.
//!
//! **Out of scope**  Storing and retrying (`policy_sync`); the field-by-field merge (`tenancy`).

use super::export::{OfGeneration, OfTenant, SentGeneration};
use super::kafka_configs::{is_kafka_config, kafka_configs};
use super::lost_deletions::undone_deletion;
use base::{NamespaceName, RegionName, TenantName, TopicName};
use context::{BrokerContext, primary};
use parity::Divergence;
use serde::Serialize;
use std::cmp::Ordering;
use tenancy::acl::{Acl, AclRecord};
use tenancy::keys::Key;
use tenancy::lineage::Lineage;
use tenancy::{
    Generation, PartitionedRecord, PolicyRecord, Revocation, RevocationTarget, TenantInfo, TopicPolicyRecord,
    USER_TOMBSTONES_MAX, UserRecord,
};
use wire::region::StatedGeneration;

/// The record to write; `None` when ours stays as it is.
pub(super) type Merged = Result<Option<Vec<u8>>, String>;

/// Whether the namespace replicates with that region (`policy_sync` I1).
pub(super) fn is_shared(namespace: &NamespaceName, with: &RegionName, core: &BrokerContext) -> bool {
    let record = core.directory.namespace_record(namespace);
    record.is_some_and(|record| record.policies.replication_clusters.contains(with))
}

/// Whether the topic replicates with that region; its list may differ from its namespace's.
pub(super) fn is_topic_shared(topic: &TopicName, with: &RegionName, core: &BrokerContext) -> bool {
    core.directory.effective(topic).is_some_and(|policies| policies.replication_clusters.contains(with))
}

/// How the generation of another region's topic record relates to this region's (`policy_sync` I7).
pub(super) enum Arrival {
    /// It is of a deleted topic.
    Late,
    Current,
    /// The deletion of its predecessor has not been applied here.
    Early,
}

impl Arrival {
    pub(super) fn of(from: &RegionName, key: &Key, value: &[u8], core: &BrokerContext) -> Self {
        #[derive(serde::Deserialize)]
        struct Any {}
        let (Key::Partitioned(topic) | Key::TopicPolicies(topic)) = key else { return Self::Current };
        let stated = serde_json::from_slice::<OfGeneration<Any>>(value).ok().and_then(|record| record.generation);
        match (StatedGeneration::decode(stated), core.stated_generation(topic)) {
            (StatedGeneration::Deleting, _) => Self::Late,
            (_, StatedGeneration::Deleting) => Self::Early,
            _ if !core.shares_generations(topic, from) => Self::Current,
            (StatedGeneration::Live(theirs), StatedGeneration::Live(ours)) => match theirs.cmp(&ours) {
                Ordering::Less => Self::Late,
                Ordering::Equal => Self::Current,
                Ordering::Greater => Self::Early,
            },
        }
    }
}

/// Whether the region that sent this generation knows of a later primary record than this one (`policy_sync` I8).
pub(super) fn is_of_later_primary(topic: &TopicName, value: &[u8], core: &BrokerContext) -> bool {
    let theirs = serde_json::from_slice::<SentGeneration>(value).ok().and_then(|sent| sent.primary);
    let both = theirs.zip(core.directory.primary(topic.namespace()));
    both.is_some_and(|(theirs, ours)| theirs.is_newer_than(ours, |region| core.region_number(region)))
}

/// Whether a primary record that replaces the stored one shows that this region runs on old or empty disks.
pub(super) fn is_lost_record(namespace: &NamespaceName, value: &[u8], core: &BrokerContext) -> bool {
    serde_json::from_slice(value).is_ok_and(|newer| core.has_lost_record(namespace, &newer))
}

/// Whether the record's subject was deleted here and not recreated.
pub(super) fn is_deleted(key: &Key, core: &BrokerContext) -> bool {
    let directory = &core.directory;
    match key {
        Key::Namespace(name) => {
            directory.tombstones().namespace(name).is_some() && directory.namespace_record(name).is_none()
        }
        Key::TopicPolicies(topic) | Key::Partitioned(topic) if core.is_mirror_of(topic.namespace()) => false,
        Key::Partitioned(topic) if !directory.tombstones().was_partitioned(topic) => false,
        Key::TopicPolicies(topic) | Key::Partitioned(topic) => {
            directory.tombstones().covers(topic) && !directory.has_topic(topic) && directory.partitions(topic).is_none()
        }
        _ => false,
    }
}

/// Merges a record from region `from` with the local one.
pub(super) fn merge(from: &RegionName, key: &Key, value: &[u8], core: &BrokerContext) -> Merged {
    match key {
        Key::Tenant(name) => merge_tenant(from, name, value, core),
        Key::Namespace(namespace) => merge_namespace(from, namespace, value, core),
        Key::TopicPolicies(topic) if is_shared(topic.namespace(), from, core) => merge_topic(from, topic, value, core),
        Key::Partitioned(topic) if is_shared(topic.namespace(), from, core) || is_topic_shared(topic, from, core) => {
            merge_partitions(from, topic, value, core)
        }
        Key::Primary(namespace) if is_shared(namespace, from, core) => {
            primary::merge(core.directory.primary(namespace), value, core)
        }
        Key::Schema(topic, version) if is_topic_shared(topic, from, core) => {
            let is_erased =
                core.mirrors_all_settings(topic.namespace()) && core.schemas.is_erased(topic, *version, value);
            let stored = undone_deletion(topic, *version, value, core).unwrap_or_else(|| value.to_vec());
            Ok((!is_erased).then_some(stored))
        }
        Key::Generation(topic) if is_shared(topic.namespace(), from, core) => {
            merge_generation(from, topic, value, core)
        }
        Key::Acl(namespace, acl) if is_shared(namespace, from, core) => merge_acl(namespace, acl, value, core),
        Key::User(user) if super::paged::RecordSet::Users(user.tenant()).is_shared(from, core) => {
            merge_user(user, value, core)
        }
        Key::RevokedTokens(tokens) if core.directory.mirrors_with(from) => merge_revocation(tokens, value, core),
        _ => Ok(None),
    }
}

/// A standby follows only the primary, and the primary overrules every other region.
fn merge_generation(from: &RegionName, topic: &TopicName, value: &[u8], core: &BrokerContext) -> Merged {
    let theirs: Generation = serde_json::from_slice(value).map_err(text_of)?;
    let directory = &core.directory;
    let ours = core.directory.generations().of(topic);
    let merged = match directory.protected_primary(topic.namespace()) {
        // A primary that has lost its data has also forgotten its deletions.
        Some(primary) if primary == directory.cluster_name() => {
            ours.overruling(theirs).filter(|_| !core.emptied.contains(topic.namespace()))
        }
        Some(primary) if primary == from => {
            ours.following(theirs, directory.primary(topic.namespace()).map_or(0, |record| record.term))
        }
        Some(_) | None => None,
    };
    changed(&ours, &merged.unwrap_or(ours))
}

/// A lifted record is of no use to a region that has none.
fn merge_revocation(tokens: &RevocationTarget, value: &[u8], core: &BrokerContext) -> Merged {
    let theirs: Revocation = serde_json::from_slice(value).map_err(text_of)?;
    match core.directory.revocations().get(tokens) {
        Some(ours) => changed(ours, &ours.merged(&theirs)),
        None => Ok((!theirs.is_lifted()).then(|| value.to_vec())),
    }
}

/// A tombstone that would be deleted at once is not stored, or two regions would pass it back and forth.
fn merge_user(user: &auth::UserName, value: &[u8], core: &BrokerContext) -> Merged {
    let OfTenant::<UserRecord> { record: theirs, tenant } = serde_json::from_slice(value).map_err(text_of)?;
    if is_other_tenant(user.tenant(), tenant, core) {
        return Ok(None);
    }
    let users = core.directory.users();
    let oldest = users.oldest_tombstone(user.tenant(), USER_TOMBSTONES_MAX);
    match users.get(user) {
        Some(ours) if base::seeded::is_active("UserTombstoneOverwritten") && !ours.exists() && theirs.exists() => {
            changed(ours, &theirs)
        }
        Some(ours) => changed(ours, &ours.merged(&theirs)),
        None if theirs.deleted_at.is_some_and(|at| Some((at, user.name())) <= oldest) => Ok(None),
        None => serde_json::to_vec(&theirs).map(Some).map_err(text_of),
    }
}

/// Treats old tombstones as [`merge_user`] does.
fn merge_acl(namespace: &NamespaceName, acl: &Acl, value: &[u8], core: &BrokerContext) -> Merged {
    let theirs: AclRecord = serde_json::from_slice(value).map_err(text_of)?;
    let acls = core.directory.acls();
    let mut kept = acls.tombstones(namespace.tenant());
    let is_too_old = kept.len() >= core.directory.acl_tombstones_max(namespace.tenant())
        && kept.next().is_some_and(|(at, ..)| theirs.changed_at <= *at);
    let is_newer = acls.get(namespace, acl).map_or(!(theirs.is_deleted && is_too_old), |ours| theirs > ours);
    Ok(is_newer.then(|| value.to_vec()))
}

fn is_other_tenant(name: &TenantName, theirs: Option<Lineage>, core: &BrokerContext) -> bool {
    core.directory.tenant(name).zip(theirs).is_some_and(|(ours, theirs)| !ours.lineage().is_same_tenant(theirs))
}

fn recreated(name: &TenantName) -> String {
    format!(
        "tenant {name} was recreated in only one of the regions; delete the earlier one, or update the later with ?rejoin=true"
    )
}

fn text_of(error: impl ToString) -> String {
    error.to_string()
}

fn changed<T: Serialize + PartialEq>(ours: &T, merged: &T) -> Merged {
    if merged == ours { Ok(None) } else { serde_json::to_vec(merged).map(Some).map_err(text_of) }
}

/// Tenants are created per region; one that does not allow the sending region ignores its records.
fn merge_tenant(from: &RegionName, name: &TenantName, value: &[u8], core: &BrokerContext) -> Merged {
    match core.directory.tenant(name) {
        Some(ours) if ours.allowed_clusters.contains(from) => {
            let theirs: TenantInfo = serde_json::from_slice(value).map_err(text_of)?;
            if !ours.lineage().is_same_tenant(theirs.lineage()) {
                return Err(recreated(name));
            }
            let merged = ours.merged(&theirs).map_err(text_of)?;
            changed(
                ours,
                &if ours.is_mirrored_with(from) { merged.merged_quotas(&theirs).map_err(text_of)? } else { merged },
            )
        }
        ours if core.has_lost_tenant(name) => recover_tenant(from, ours, value, core),
        Some(_) | None => Ok(None),
    }
}

/// A region that has lost its disks takes the tenant from a region that shares it. It may have created a default one meanwhile.
fn recover_tenant(from: &RegionName, ours: Option<&TenantInfo>, value: &[u8], core: &BrokerContext) -> Merged {
    let mut theirs: TenantInfo = serde_json::from_slice(value).map_err(text_of)?;
    if !theirs.allowed_clusters.contains(from) || !theirs.allowed_clusters.contains(&core.options.region_name) {
        return Ok(None);
    }
    theirs.allowed_clusters.extend(ours.iter().flat_map(|ours| ours.allowed_clusters.iter().cloned()));
    changed(&ours, &Some(&theirs))
}

fn merge_namespace(from: &RegionName, namespace: &NamespaceName, value: &[u8], core: &BrokerContext) -> Merged {
    let OfTenant::<PolicyRecord> { record: theirs, tenant } = serde_json::from_slice(value).map_err(text_of)?;
    if !theirs.policies.replication_clusters.contains(from) {
        return Ok(None); // I1
    }
    if core.directory.tenant(namespace.tenant()).is_none() {
        return Err(format!("tenant {} does not exist here; create it", namespace.tenant()));
    }
    // Only an admin in this region can share a namespace with the other tenant.
    if is_other_tenant(namespace.tenant(), tenant, core) && !is_shared(namespace, from, core) {
        return Err(recreated(namespace.tenant()));
    }
    let Some(ours) = core.directory.namespace_record(namespace) else {
        return serde_json::to_vec(&PolicyRecord { created_after: core.revision(), ..theirs })
            .map(Some)
            .map_err(text_of);
    };
    ours.check_former_peers(&theirs.policies.replication_clusters)?;
    let mut merged = ours.merged(&theirs).map_err(text_of)?;
    let own = core.directory.cluster_name();
    if core.directory.protected_primary(namespace) == Some(own) {
        merged = merged.with_rates_of(own);
    }
    // I1: ignore a region that was removed from the list here meanwhile.
    if merged.policies.replication_clusters.contains(from) { changed(ours, &merged) } else { Ok(None) }
}

fn merge_topic(from: &RegionName, topic: &TopicName, value: &[u8], core: &BrokerContext) -> Merged {
    let OfGeneration::<TopicPolicyRecord> { record: theirs, protected, .. } =
        serde_json::from_slice(value).map_err(text_of)?;
    let ours = core.directory.topic_policies(topic);
    let mut merged = match ours {
        Some(ours) => ours.merged(&theirs).map_err(text_of)?,
        None => theirs.shared(),
    };
    if let Some(protected) = protected {
        merged = protected.merge_local_values(merged, from, topic, core).map_err(text_of)?;
    }
    changed(&ours, &Some(&merged))
}

/// With exact copies, the primary's topic stays, whichever kind it is.
pub(crate) fn partitioning_conflict_between<'a>(
    partitioned: &'a RegionName,
    plain: &'a RegionName,
    topic: &TopicName,
    core: &BrokerContext,
) -> Divergence<'a> {
    let namespace = topic.namespace();
    match core.log_copies(namespace).and_then(|_| core.directory.protected_primary(namespace)) {
        Some(primary) if primary == partitioned => {
            Divergence::StandbyPartitioning { primary: partitioned, standby: plain }
        }
        Some(primary) if primary == plain => Divergence::StandbyPartitioning { primary: plain, standby: partitioned },
        Some(_) | None => Divergence::Partitioning { partitioned, plain },
    }
}

/// Partitions are only ever added, so the larger count wins.
fn merge_partitions(from: &RegionName, topic: &TopicName, value: &[u8], core: &BrokerContext) -> Merged {
    let OfGeneration::<PartitionedRecord> { record: theirs, protected, .. } =
        serde_json::from_slice(value).map_err(text_of)?;
    if core.directory.has_topic(topic) {
        return Err(partitioning_conflict_between(from, &core.options.region_name, topic, core).explain(topic));
    }
    let ours = core.directory.partitioned(topic);
    let new = || PartitionedRecord { created_ms: theirs.created_ms, ..PartitionedRecord::default() };
    let mut merged = ours.cloned().unwrap_or_else(new); // I3
    merged.partitions = merged.partitions.max(theirs.partitions);
    if kafka_configs(&theirs.properties) > kafka_configs(&merged.properties) {
        merged.properties.retain(|name, _| !is_kafka_config(name));
        merged.properties.extend(theirs.properties.clone().into_iter().filter(|(name, _)| is_kafka_config(name)));
    }
    // A region that only the topic's own policy names is no standby.
    if let Some(protected) = protected.filter(|_| is_shared(topic.namespace(), from, core)) {
        protected.merge_properties(&mut merged, &theirs, from, topic, core).map_err(text_of)?;
    }
    changed(&ours, &Some(&merged))
}
