//! Combines a topic's offload policy with the node's settings into the rule for its log.
//!
//! **Invariants**
//! - I1  there is no rule until every node of the region reads data format 7, because any of them may own the topic next.
//! - I2  a destination is the node's own, or lies within an entry of `allowed`.
//!
//! **Out of scope**  Resolving the policy (`tenancy::EffectiveOffload`), applying the rule (`managed`).

use crate::{BrokerContext, OffloadOptions};
use base::{NamespaceName, TenantName};
use managed::{ManagedRecord, OffloadRule};
use membership::View;
use offload::{Destination, Upload};
use std::sync::Arc;
use std::time::Duration;
use tenancy::EffectiveOffload;

const NO_STORE: &str = "no object store is configured for tiered storage, so messages stay on the region's disks; set \
                        [offload] driver and bucket on every node, or limit them with retention";
const NEEDS_UPGRADE: &str = "tiered storage needs data format 7: upgrade every node of the region";

/// The limit on a bucket and prefix in a policy. Each offloaded ledger has a metadata record with both.
const PATH_BYTES_MAX: usize = 256;
const TENANT: &str = "{tenant}";

/// The node's store, if the region may use it (I1).
///
/// # Errors
/// Why nothing is offloaded, and the remedy.
pub fn store(core: &BrokerContext) -> Result<&OffloadOptions, &'static str> {
    let options = core.options.offload.as_ref().ok_or(NO_STORE)?;
    let mut nodes = core.cluster.view().into_iter().flat_map(View::nodes);
    if nodes.all(|(_, record, _)| record.newest_format >= Some(7)) { Ok(options) } else { Err(NEEDS_UPGRADE) }
}

/// Checks that the region can write the storage class `object`. Otherwise its topics write to the disks.
///
/// # Errors
/// What is missing, and the remedy.
pub fn check_object_class(core: &BrokerContext) -> Result<(), String> {
    const REMEDY: &str = "set [offload] driver and bucket on every node";
    let region = &core.options.region_name;
    if core.options.offload.is_none() {
        return Err(format!("the storage class object needs an object store, and region {region} has none: {REMEDY}"));
    }
    // A joining node describes itself only with its first incarnation.
    for (node, record, _) in core.cluster.view().into_iter().flat_map(View::nodes).filter(|one| one.1.incarnation > 0) {
        if record.newest_format < Some(18) {
            return Err(format!(
                "the storage class object needs data format 18: upgrade every node of region {region}"
            ));
        }
        if record.lacks_store {
            return Err(format!(
                "the storage class object needs an object store, and node {} has none: {REMEDY}",
                node.0
            ));
        }
    }
    // A marker that no other node has looked for yet is no reason to refuse: writes wait for its confirmation.
    let is_alone = || core.cluster.view().is_some_and(|view| view.nodes().count() == 1);
    let unconfirmed = core.store_marker.as_ref().filter(|marker| core.options.shared && !marker.is_shared);
    if unconfirmed.is_some_and(|marker| marker.is_missing_elsewhere || is_alone()) {
        return Err(format!(
            "the storage class object needs a shared store, and only one node of region {region} sees the directory of [offload] \
             bucket: mount the same network file system at that path on all nodes"
        ));
    }
    Ok(())
}

/// Applies a change of a directory's metadata record.
pub fn apply_marker(core: &mut BrokerContext, directory: &str, value: Option<&[u8]>) {
    if core.options.offload.as_ref().is_some_and(|options| options.bucket == directory) {
        core.store_marker = value.and_then(|value| serde_json::from_slice(value).ok());
    }
}

/// The rule for a topic of this namespace. While a disk of the region is nearly full, no threshold or lag applies.
///
/// # Errors
/// Why the topic cannot be offloaded, and the remedy.
pub fn rule(core: &BrokerContext, namespace: &NamespaceName, policy: &EffectiveOffload) -> Result<OffloadRule, String> {
    let options = store(core)?;
    let (bucket, prefix) = bucket_and_prefix(options, namespace.tenant(), policy)?;
    let destination = Arc::new(Destination::new(&bucket, &prefix, core.options.region_name.as_str(), namespace));
    if core.offloads_early {
        return Ok(OffloadRule {
            destination,
            threshold_bytes: Some(0),
            threshold_age: None,
            deletion_lag: Duration::ZERO,
            journal_age: Duration::ZERO,
        });
    }
    let (threshold_bytes, threshold_age) = thresholds(options, policy);
    let lag = |millis| u64::try_from(millis).map_or(Duration::MAX, Duration::from_millis);
    let deletion_lag = policy.deletion_lag_ms.map_or(options.deletion_lag, lag);
    Ok(OffloadRule { destination, threshold_bytes, threshold_age, deletion_lag, journal_age: options.journal_age })
}

/// Whether a threshold applies to a topic with this policy.
pub fn is_automatic(core: &BrokerContext, policy: &EffectiveOffload) -> bool {
    store(core).is_ok_and(|options| thresholds(options, policy) != (None, None))
}

/// Whether a log must be loaded for offloading that no threshold causes: a request, a deletion lag or a nearly full disk.
pub fn has_work(core: &BrokerContext, log: &ManagedRecord) -> bool {
    log.awaits_offload(core.offloads_early) && store(core).is_ok()
}

fn thresholds(options: &OffloadOptions, policy: &EffectiveOffload) -> (Option<u64>, Option<Duration>) {
    let age = |seconds| u64::try_from(seconds).ok().map(Duration::from_secs);
    let bytes = policy.threshold_bytes.map_or(options.threshold_bytes, |bytes| u64::try_from(bytes).ok());
    (bytes, policy.threshold_s.map_or(options.threshold_age, age))
}

/// Where a tenant's policy puts objects (I2). A policy that names only a bucket gets the prefix of that bucket's first entry.
///
/// # Errors
/// What the policy names that is not allowed, and the remedy.
pub fn bucket_and_prefix(
    options: &OffloadOptions,
    tenant: &TenantName,
    policy: &EffectiveOffload,
) -> Result<(String, String), String> {
    if let Some(driver) = policy.driver.as_deref().filter(|driver| family(driver) != family(&options.driver)) {
        return Err(format!(
            "the policy names the driver '{driver:.32}', but the region's store has {}: use that driver in the policy",
            options.driver
        ));
    }
    let own = (options.bucket.clone(), options.prefix.clone());
    let Some(named) = policy.bucket.as_deref() else { return Ok(own) };
    let named = named.split_once("://").map_or(named, |(_, path)| path).trim_end_matches('/');
    if named == own.0.trim_end_matches('/') || named == joined(&own) {
        return Ok(own);
    }
    let is_directory = family(&options.driver) == "filesystem";
    let allowed: Vec<_> = options.allowed.iter().map(|entry| split_entry(entry, tenant, is_directory)).collect();
    for entry in &allowed {
        let Some(rest) = named.strip_prefix(&joined(entry)).and_then(|rest| rest.strip_prefix('/')) else {
            if named == entry.0 || named == joined(entry) {
                return Ok(entry.clone());
            }
            continue;
        };
        if named.len() > PATH_BYTES_MAX || !rest.split('/').all(is_plain_segment) {
            return Err(format!(
                "the policy names '{named:.64}': use at most {PATH_BYTES_MAX} letters, digits and . _ - in a prefix, and start no part with a dot"
            ));
        }
        return Ok((entry.0.clone(), format!("{}/{rest}", entry.1).trim_start_matches('/').to_owned()));
    }
    let choices: Vec<_> = std::iter::once(&own).chain(&allowed).map(joined).collect();
    Err(format!(
        "the policy names '{named:.64}', which tenant {tenant} may not use: have the operator add it to [offload] allowed, or name {}",
        choices.join(" or ")
    ))
}

/// Another region's upload as this one names it, if it lies in the node's bucket or within an entry of `allowed`. For a
/// directory, the given bucket may end anywhere in the path.
pub fn restorable(options: &OffloadOptions, tenant: &TenantName, upload: &Upload) -> Option<Upload> {
    let is_directory = family(&options.driver) == "filesystem";
    let allowed = options.allowed.iter().map(|entry| split_entry(entry, tenant, is_directory));
    let path = format!("{}/{}", upload.bucket.trim_end_matches('/'), upload.name);
    let mut entries = std::iter::once((options.bucket.clone(), String::new())).chain(allowed);
    let (bucket, _) = entries.find(|entry| path.starts_with(&(joined(entry) + "/")))?;
    let name = path.strip_prefix(bucket.trim_end_matches('/'))?.strip_prefix('/')?.to_owned();
    name.split('/').all(|segment| !matches!(segment, "" | "." | "..")).then_some(Upload { bucket, name, ..*upload })
}

/// Pulsar has several names for the S3 API.
fn family(driver: &str) -> String {
    match driver.to_ascii_lowercase().as_str() {
        "aws-s3" | "aliyun-oss" => "s3".to_owned(),
        other => other.to_owned(),
    }
}

/// The bucket and prefix of an entry of `allowed`. A directory ends before the part that has the tenant, which need not exist.
fn split_entry(entry: &str, tenant: &TenantName, is_directory: bool) -> (String, String) {
    let entry = entry.trim_end_matches('/');
    let end = if is_directory { entry.find(TENANT).and_then(|at| entry[..at].rfind('/')) } else { entry.find('/') };
    let (bucket, prefix) = entry.split_at(end.unwrap_or(entry.len()));
    (bucket.replace(TENANT, tenant.as_str()), prefix.trim_start_matches('/').replace(TENANT, tenant.as_str()))
}

fn joined((bucket, prefix): &(String, String)) -> String {
    format!("{}/{}", bucket.trim_end_matches('/'), prefix.trim_matches('/')).trim_end_matches('/').to_owned()
}

fn is_plain_segment(segment: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    !segment.is_empty() && !segment.starts_with('.') && segment.bytes().all(is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(driver: &str, bucket: &str, allowed: &[&str]) -> OffloadOptions {
        OffloadOptions {
            driver: driver.to_owned(),
            bucket: bucket.to_owned(),
            prefix: "main".to_owned(),
            allowed: allowed.iter().map(|entry| (*entry).to_owned()).collect(),
            threshold_bytes: None,
            threshold_age: None,
            deletion_lag: Duration::ZERO,
            early_percent: 0,
            flush_interval: Duration::from_millis(250),
            journal_age: Duration::from_secs(300),
            unclean_recovery: false,
        }
    }

    fn place(options: &OffloadOptions, driver: Option<&str>, bucket: &str) -> String {
        let driver = driver.map(str::to_owned);
        let bucket = Some(bucket.to_owned());
        let policy = EffectiveOffload { driver, bucket, ..EffectiveOffload::default() };
        let found = bucket_and_prefix(options, &TenantName::parse("acme").unwrap(), &policy);
        found.map_or_else(|reason| reason, |(bucket, prefix)| format!("{bucket} | {prefix}"))
    }

    #[test]
    fn i2_a_policy_chooses_only_within_the_allowed_entries() {
        let options = options("aws-s3", "cold", &["cold-{tenant}", "shared/t/{tenant}/"]);
        for (bucket, expected) in [
            ("cold", "cold | main"),
            ("s3://cold/main/", "cold | main"),
            ("cold-acme", "cold-acme | "),
            ("cold-acme/a/b", "cold-acme | a/b"),
            ("shared", "shared | t/acme"),
            ("shared/t/acme/2026", "shared | t/acme/2026"),
        ] {
            assert_eq!(place(&options, Some("S3"), bucket), expected);
        }
        for bucket in ["cold/other", "cold-acme2", "cold-other", "shared/t", "shared/t/acme2", "shared/t/other"] {
            let reason = place(&options, None, bucket);
            assert!(reason.ends_with("or name cold/main or cold-acme or shared/t/acme"), "{bucket}: {reason}");
        }
        for bucket in
            ["shared/t/acme/../other", "cold-acme//a", "cold-acme/a b", &format!("cold-acme/{}", "a".repeat(256))]
        {
            assert!(place(&options, None, bucket).contains("letters, digits"), "{bucket}");
        }
        assert!(place(&options, Some("azureblob"), "cold").contains("the region's store has aws-s3"));
    }

    #[test]
    fn a_directory_ends_before_the_tenant() {
        let options = options("filesystem", "/mnt/cold", &["/mnt/teams/t-{tenant}", "/mnt/all"]);
        assert_eq!(place(&options, None, "file:///mnt/teams/t-acme/a"), "/mnt/teams | t-acme/a");
        assert_eq!(place(&options, None, "/mnt/all/a"), "/mnt/all | a");
        assert!(place(&options, None, "/mnt").contains("may not use"));
        let restored = |bucket: &str| {
            let upload = Upload { bucket: bucket.to_owned(), name: "east/u".to_owned(), parts: 1 };
            restorable(&options, &TenantName::parse("acme").unwrap(), &upload).map(|own| own.bucket + " | " + &own.name)
        };
        assert_eq!(restored("/mnt/teams/t-acme/").unwrap(), "/mnt/teams | t-acme/east/u");
        assert_eq!(restored("/mnt/cold/old").unwrap(), "/mnt/cold | old/east/u");
        assert_eq!(["/mnt/teams", "/mnt/colder", "/mnt/cold/.."].map(restored), [None, None, None]);
    }
}
