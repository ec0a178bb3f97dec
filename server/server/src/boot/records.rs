//! Metadata records read and written at startup: the region's number, defaults, URLs and ledger list.
//!
//! **Invariants**
//! - I1  existing records are only read: startup must not need space in the metadata log when the disk is full.

use super::own_record::OwnRecord;
use crate::boot_error::BootError;
use crate::cluster::handler::{list, list_nodes};
use crate::config::{ConfigError, ServerConfig};
use crate::urls::Urls;
use auth::{InternalKey, TokenKey};
use base::{LedgerId, NodeId, RegionId, RegionName};
use bookie::LedgerListing;
use membership::{ListenerAddresses, NodeRecord};
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use quic::Identity;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{ClusterData, Policies, PolicyRecord, TenantInfo, keys};

/// Attempts to write the cluster record: this many nodes may start at once.
const PUBLISH_TRIES: usize = 20;
/// Attempts per request; each attempt also waits for a leader.
const REQUEST_TRIES: usize = 12;
const MARKS_PER_REQUEST: usize = 500;
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Sends a metadata request and retries while there is no leader, as when all nodes are starting. All requests in this module are
/// idempotent.
async fn request_with_retry(meta: &MetaHandle, request: MetaRequest) -> MetaResponse {
    for _ in 1..REQUEST_TRIES {
        match meta.request(request.clone()).await {
            MetaResponse::Unavailable { .. } => tokio::time::sleep(RETRY_DELAY).await,
            answer => return answer,
        }
    }
    meta.request(request).await
}

async fn read(meta: &MetaHandle, key: &str) -> Result<Option<Versioned>, BootError> {
    match request_with_retry(meta, MetaRequest::Get { key: key.to_owned() }).await {
        MetaResponse::Value(found) => Ok(found),
        other => Err(BootError::Storage(format!("metadata record {key} cannot be read: {other:?}"))),
    }
}

pub(super) async fn get<T: serde::de::DeserializeOwned>(
    meta: &MetaHandle,
    key: &str,
) -> Result<Option<(T, u64)>, BootError> {
    let Some(found) = read(meta, key).await? else { return Ok(None) };
    let value = serde_json::from_slice(&found.value)
        .map_err(|error| BootError::Storage(format!("metadata record {key} is damaged: {error}")))?;
    Ok(Some((value, found.version)))
}

pub(super) async fn put_if_absent<T: serde::Serialize>(
    meta: &MetaHandle,
    key: String,
    value: &T,
) -> Result<(), BootError> {
    // I1
    if read(meta, &key).await?.is_some() {
        return Ok(());
    }
    let value = serde_json::to_vec(value).map_err(|error| BootError::Storage(error.to_string()))?;
    let compare = vec![Compare::Absent { key: key.clone() }];
    let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key: key.clone(), value: value.into() }] };
    match request_with_retry(meta, request).await {
        MetaResponse::Committed { .. } | MetaResponse::Conflict { .. } => Ok(()),
        other => Err(BootError::Storage(format!("metadata record {key} cannot be written: {other:?}"))),
    }
}

/// The region's number: the one stored at the first start, or a newly assigned one.
pub(super) async fn region_number(
    meta: &MetaHandle,
    config: &ServerConfig,
    identity: &Identity,
) -> Result<RegionId, BootError> {
    let key = keys::cluster_key(&config.region);
    if let Some((known, _)) = get::<ClusterData>(meta, &key).await?
        && let Some(number) = known.number
    {
        if config.region_number.is_some_and(|wanted| wanted != number) {
            let rule =
                format!("region {} has number {number} on this data directory; numbers never change", config.region);
            return Err(ConfigError::new("--region-number", rule).into());
        }
        return Ok(number);
    }
    let number = config.region_number.unwrap_or_else(|| number_from_name(&config.region));
    let data =
        ClusterData { number: Some(number), replicator_trust: Some(identity.ca_pem()), ..ClusterData::default() };
    // The region is new. This comes first, so that every node that finds the cluster record also finds this one.
    put_if_absent(meta, keys::PRIVATE_METRICS.to_owned(), &true).await?;
    mark_emptied(meta, config).await?; // `emptied` I1
    put_if_absent(meta, key, &data).await?;
    Ok(number)
}

/// Marks the protected namespaces that an earlier region of this identity had.
async fn mark_emptied(meta: &MetaHandle, config: &ServerConfig) -> Result<(), BootError> {
    let namespaces = Vec::from_iter(crate::emptied::read_list(&super::identity_dir(config))?);
    for batch in namespaces.chunks(MARKS_PER_REQUEST) {
        let mark = |namespace| Write::Put { key: keys::emptied_key(namespace), value: "true".into() };
        let request = MetaRequest::Txn { compare: Vec::new(), writes: batch.iter().map(mark).collect() };
        match request_with_retry(meta, request).await {
            MetaResponse::Committed { .. } => (),
            other => {
                let text = format!("metadata records under {} cannot be written: {other:?}", keys::EMPTIED);
                return Err(BootError::Storage(text));
            }
        }
    }
    Ok(())
}

/// The key for the tokens of workers and functions; `None` without authentication, or if the metadata store is full (I1).
///
/// A configured secret key is part of it, so that a copy of the data directory alone cannot sign tokens.
pub(super) async fn internal_key(meta: &MetaHandle, config: &ServerConfig) -> Option<InternalKey> {
    if !config.auth.authentication_enabled {
        return None;
    }
    let fresh: [u8; 32] = ring::rand::generate(&ring::rand::SystemRandom::new()).ok()?.expose();
    let secret = match shared_secret(meta, fresh).await {
        Ok(secret) => secret?,
        Err(error) => {
            tracing::warn!("functions cannot authenticate on this node until it restarts: {error}");
            return None;
        }
    };

    // The first configured secret key signs, and all of them verify.
    let mut secrets = config.auth.token_keys.iter().filter_map(|key| match key {
        TokenKey::Hmac(configured) => Some([&secret[..], configured.trim_ascii()].concat()),
        TokenKey::Public { .. } => None,
    });
    let signing = secrets.next().unwrap_or_else(|| secret.to_vec());
    let mut key = InternalKey::new(&signing);
    for other in secrets {
        key = key.also_accepting(&other);
    }
    Some(key)
}

/// Stores `fresh` unless the region has a secret. Reads it back, because another node may have stored its own first.
async fn shared_secret(meta: &MetaHandle, fresh: [u8; 32]) -> Result<Option<[u8; 32]>, BootError> {
    put_if_absent(meta, keys::TOKEN_SECRET.to_owned(), &fresh).await?;
    let stored = get::<[u8; 32]>(meta, keys::TOKEN_SECRET).await?;
    Ok(stored.map(|(secret, _version)| secret))
}

/// A number from 1 to 255, derived deterministically from the name.
fn number_from_name(region: &RegionName) -> RegionId {
    let hash = region
        .as_str()
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
    RegionId(u8::try_from(hash % 255).unwrap_or(0) + 1)
}

pub(super) async fn create_defaults(meta: &MetaHandle, config: &ServerConfig) -> Result<(), BootError> {
    let region = &config.region;
    let shards = config.resources().shards;
    for tenant in ["public", "pulsar"] {
        let Ok(name) = base::TenantName::parse(tenant) else { continue };
        let info = TenantInfo { allowed_clusters: BTreeSet::from([region.clone()]), ..TenantInfo::default() };
        put_if_absent(meta, keys::tenant_key(&name), &info).await?;
    }
    let public_default = config.create_public_default.then_some(("public", "default"));
    for (tenant, local) in public_default.into_iter().chain([("pulsar", "system")]) {
        let Ok(name) = base::NamespaceName::new(tenant, local) else { continue };
        let bundles = tenancy::Bundles::even(membership::default_bundles(tenancy::BUNDLES_DEFAULT, shards));
        let policies = Policies { bundles, ..Policies::default() }.at_creation(region);
        let record = PolicyRecord { policies, version: 1, writer: Some(region.clone()), ..PolicyRecord::default() };
        put_if_absent(meta, keys::namespace_key(&name), &record).await?;
    }
    Ok(())
}

/// Stores the region's current URLs: those of this process, or of every node that has ever started, except brokers.
///
/// At startup, `snapshot` was read before this write and is updated too, so that the first request already sees the addresses.
pub(super) async fn publish_own_cluster(
    meta: &MetaHandle,
    own: &OwnRecord,
    snapshot: Option<&mut [(String, Versioned)]>,
) -> Result<(), BootError> {
    let OwnRecord { config, urls, shared, .. } = own;
    let key = keys::cluster_key(&config.region);
    for _ in 0..PUBLISH_TRIES {
        let Some((mut data, version)) = get::<ClusterData>(meta, &key).await? else { return Ok(()) };
        let before = data.clone();
        let nodes = if *shared { Some(all_nodes(meta).await?) } else { None };
        set_urls(&mut data, config, urls, nodes.as_ref());
        if data == before && snapshot.is_some() {
            return Ok(()); // I1
        }
        let announcement = own.announcement(nodes.as_ref());
        data.replicator_trust = Some(announcement.replicator_trust.clone());
        data.announced = Some(Box::new(announcement));
        if data == before {
            return Ok(());
        }
        let value = serde_json::to_vec(&data).map_err(|error| BootError::Storage(error.to_string()))?;
        let value = bytes::Bytes::from(value);
        let compare = vec![Compare::Version { key: key.clone(), version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key: key.clone(), value: value.clone() }] };
        match request_with_retry(meta, request).await {
            MetaResponse::Committed { .. } => {
                if let Some((_, stale)) = snapshot.into_iter().flatten().find(|(found, _)| *found == key) {
                    stale.value = value;
                }
                return Ok(());
            }
            // Another node of this region starts at the same time.
            MetaResponse::Conflict { .. } => (),
            other => {
                let text = format!("the region's own cluster record cannot be written: {other:?}");
                return Err(BootError::Storage(text));
            }
        }
    }
    Err(BootError::Storage(format!(
        "the region's own cluster record changed {PUBLISH_TRIES} times while this node tried to update it"
    )))
}

/// `nodes` is `None` on a standalone node, whose own `urls` are the region's.
pub(super) fn set_urls(
    data: &mut ClusterData,
    config: &ServerConfig,
    urls: &Urls,
    nodes: Option<&BTreeMap<NodeId, NodeRecord>>,
) {
    let storage_nodes = || nodes.into_iter().flat_map(BTreeMap::values).filter(|node| node.role.stores());
    data.replicator_url = match nodes {
        Some(_) => join_urls(storage_nodes().map(|node| node.quic_url.clone())),
        None => Some(urls.quic_url(config)),
    };

    // Other regions register this record, so it has the addresses of the listener that they reach.
    let listener = config.advertised_quic().map(|entry| entry.name);
    let listener = listener.as_deref();
    let all = |own: Option<String>, of: fn(&NodeRecord) -> Option<String>| match nodes {
        Some(_) => join_urls(storage_nodes().filter_map(|node| translate(of(node)?, listener, &node.listeners))),
        None => translate(own?, listener, &urls.listeners(config)),
    };
    data.service_url = all(urls.http_url(), |node| node.plain_http_url().map(str::to_owned));
    data.broker_service_url = all(urls.broker().plain, |node| node.broker_urls().plain);

    // Without a TLS port, keep the URL that an operator set: a proxy may terminate TLS.
    let set_by_operator = |written: &Option<String>| written.clone().filter(|written| !urls.is_ours(written));
    let https = all(urls.https_url(), |node| node.https_url.clone());
    data.service_url_tls = https.or_else(|| set_by_operator(&data.service_url_tls));
    let broker_tls = all(urls.broker().tls, |node| node.broker_urls().tls);
    data.broker_service_url_tls = broker_tls.or_else(|| set_by_operator(&data.broker_service_url_tls));
}

/// A node's URL in a listener; unchanged if the node has no client address there, and `None` if it lacks only this one.
fn translate(url: String, listener: Option<&str>, listeners: &ListenerAddresses) -> Option<String> {
    let Some(addresses) = listener.and_then(|name| listeners.get(name)) else { return Some(url) };
    let (scheme, ordinary) = url.split_once("://")?;
    addresses.get(ordinary).map(|address| format!("{scheme}://{address}"))
}

async fn all_nodes(meta: &MetaHandle) -> Result<BTreeMap<NodeId, NodeRecord>, BootError> {
    for _ in 1..REQUEST_TRIES {
        match list_nodes(meta).await {
            Ok(nodes) => return Ok(nodes),
            Err(_) => tokio::time::sleep(RETRY_DELAY).await,
        }
    }
    list_nodes(meta).await.map_err(BootError::Storage)
}

/// `scheme://a:1` and `scheme://b:2` as `scheme://a:1,b:2`, which clients and other regions read as several addresses.
fn join_urls(urls: impl Iterator<Item = String>) -> Option<String> {
    // A replacement has the address of its predecessor.
    let mut seen = BTreeSet::new();
    urls.filter(|url| !url.is_empty() && seen.insert(url.clone())).reduce(|joined, url| {
        let address = url.split_once("://").map_or(url.as_str(), |(_, address)| address);
        format!("{joined},{address}")
    })
}

/// Lists all ledgers in the metadata, with the next id to reserve as upper bound: all lower ids were reserved before.
pub(super) async fn list_ledgers(meta: &MetaHandle, region: RegionId) -> Result<LedgerListing, BootError> {
    // I1: read the counter instead of reserving an id.
    let next = match read(meta, keys::LEDGER_COUNTER).await? {
        Some(found) => decimal(&found),
        None => Some(0),
    };
    let Some(next) = next else {
        let text = format!("metadata record {} is damaged: it holds no number", keys::LEDGER_COUNTER);
        return Err(BootError::Storage(text));
    };

    let known = known_ledgers(meta).await?;
    Ok(LedgerListing { known, below: LedgerId::compose(region, next) })
}

fn decimal(found: &Versioned) -> Option<u64> {
    std::str::from_utf8(&found.value).ok()?.parse().ok()
}

async fn known_ledgers(meta: &MetaHandle) -> Result<BTreeSet<LedgerId>, BootError> {
    let read = |key: &str, _: &[u8]| if let Some(Key::Ledger(ledger)) = Key::parse(key) { Some(ledger) } else { None };
    let known = list(|request| request_with_retry(meta, request), keys::LEDGERS, read).await;
    known.map_err(|_| BootError::Storage("the list of ledgers cannot be read from the metadata".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::{ListenerAddresses, join_urls, translate};

    #[test]
    fn other_regions_get_only_the_addresses_of_their_listener() {
        let addresses = [("node:8443".to_owned(), "edge:443".to_owned())];
        let listeners = ListenerAddresses::from([("out".to_owned(), addresses.into())]);
        let translated = |url: &str, listener| translate(url.to_owned(), listener, &listeners);
        assert_eq!(translated("https://node:8443", Some("out")).as_deref(), Some("https://edge:443"));
        assert_eq!(translated("http://node:8080", Some("out")), None);
        for listener in [None, Some("other")] {
            assert_eq!(translated("http://node:8080", listener).as_deref(), Some("http://node:8080"));
        }
    }

    #[test]
    fn several_urls_become_one_with_several_addresses() {
        let urls = ["pulsar://a:1", "", "pulsar://b:2", "pulsar://a:1"].map(str::to_owned);
        assert_eq!(join_urls(urls.into_iter()).as_deref(), Some("pulsar://a:1,b:2"));
        assert_eq!(join_urls([String::new()].into_iter()), None);
    }
}
