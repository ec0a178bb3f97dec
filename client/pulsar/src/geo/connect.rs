//! `geo connect`: registers two regions in each other, with the records that they keep of themselves.
//!
//! **Invariants**
//! - C1  requests go only to the two addresses that the user gave, which may be forwarded ports.
//! - C2  nothing is changed before both regions have responded without a conflict.
//! - C3  if the regions do not connect, their former records are restored, because those may have worked.
//! - C4  a region that has lost its disks knows which protected namespaces it had before the other one sends their records.
//!
//! **Tests**  `chaos/live/python/geo/connect.py`.

mod conflicts;

use crate::access::ClientConfig;
use crate::admin::api::ensure_success;
use crate::clock;
use crate::exit::Failure;
use crate::geo::auto_failover::{POLL_INTERVAL, VOTERS_PATH, VoterStatus};
use crate::geo::protect::refuse;
use crate::geo::regions::{client, read, send_with_retry, strings};
use crate::geo::registration::{read_record, register};
use crate::geo::scope::namespace_path;
use crate::geo::{emptied, removal, topology};
use crate::http::HttpClient;
use base::RegionName;
use conflicts::RegionRecords;
use parity::{GeoStatus, RegionConnection};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::ClusterData;

/// Longer than a handshake's time-out, so that the regions can report why they do not connect.
const CONNECT_TIME: Duration = Duration::from_secs(25);
/// A connection that was made with a replaced record ends within this time.
const STABLE_TIME: Duration = Duration::from_secs(1);

/// The two connected regions, and what was changed in them.
#[derive(Debug, Serialize)]
pub struct Connection {
    pub regions: [RegionName; 2],
    pub changes: Vec<RecordChange>,
}

/// A cluster record that was created or updated.
#[derive(Debug, Serialize)]
pub struct RecordChange {
    /// The region that stores the record.
    pub region: RegionName,
    /// The region or witness that the record describes.
    pub cluster: RegionName,
    /// `None` if the record is new.
    pub before: Option<ClusterData>,
    pub after: ClusterData,
}

/// One of the two regions.
struct Side {
    http: HttpClient,
    records: RegionRecords,
}

/// `peer` is the URL of the other region's admin API, or the name of a context.
///
/// # Errors
/// If a region is unreachable, the two conflict, or they cannot connect to each other.
pub async fn connect(first: ClientConfig, peer: &str) -> Result<Connection, Failure> {
    let peer_http = client(&first, peer)?; // C1
    let mut own = Side::load(HttpClient::new(first.web, first.caller), "--admin-url").await?;
    let mut peer = Side::load(peer_http, "--peer-admin-url").await?;
    own.load_removed(&peer.records.name).await?;
    peer.load_removed(&own.records.name).await?;
    conflicts::check(&own.records, &peer.records)?; // C2

    own.mark_lost_namespaces(&peer).await?; // C4
    peer.mark_lost_namespaces(&own).await?;

    let mut applied = Vec::new();
    if let Err(failure) = register_both(&own, &peer, &mut applied).await {
        return Err(restore(applied, failure).await); // C3
    }
    let mut changes: Vec<_> = applied.into_iter().map(|(_, change)| change).collect();
    changes.extend(own.copy_witnesses(&peer).await?);
    changes.extend(peer.copy_witnesses(&own).await?);
    Ok(Connection { regions: [own.records.name, peer.records.name], changes })
}

/// Adds each change to `applied`, also if a later step fails.
async fn register_both<'a>(
    own: &'a Side,
    peer: &'a Side,
    applied: &mut Vec<(&'a Side, RecordChange)>,
) -> Result<(), Failure> {
    for (side, other) in [(own, peer), (peer, own)] {
        let record = side.records.record_for(&other.records);
        if let Some(change) = side.store(&other.records.name, record).await? {
            applied.push((side, change));
        }
    }
    await_connection(own, peer).await
}

/// Undoes the changes, and returns `failure` with any that remain.
async fn restore(applied: Vec<(&Side, RecordChange)>, mut failure: Failure) -> Failure {
    for (side, RecordChange { region, cluster, before, .. }) in applied {
        let before = before.as_ref().map(replacing_body);
        if let Err(error) = register(&side.http, &region, &cluster, before.as_ref()).await {
            failure = failure.hint(&format!("region {region} keeps the new record of {cluster}: {}", error.reason()));
        }
    }
    failure
}

/// The body that replaces a record whole. An update would keep these two fields if it left them out.
fn replacing_body(record: &ClusterData) -> Value {
    let mut body = json!(record);
    body["replicatorUrl"] = json!(record.replicator_url);
    body["replicatorTrust"] = json!(record.replicator_trust);
    body
}

async fn await_connection(own: &Side, peer: &Side) -> Result<(), Failure> {
    let deadline = clock::now() + CONNECT_TIME;
    let mut connected_since = None;
    loop {
        let outbound = own.connection_to(peer).await?;
        let inbound = peer.connection_to(own).await?;
        let now = clock::now();
        if is_direct(&outbound) && is_direct(&inbound) {
            let since = *connected_since.get_or_insert(now);
            if now >= since + STABLE_TIME {
                return Ok(());
            }
        } else if now >= deadline {
            return Err(Failure::refused(format!(
                "regions {} and {} do not connect, so the changes are undone:\n  {}\n  {}\n  what to do: check that each region \
                 resolves the other's advertised addresses, and reaches their UDP ports. A loopback address works only if both \
                 run on one machine",
                own.records.name,
                peer.records.name,
                describe_attempt(own, peer, &outbound),
                describe_attempt(peer, own, &inbound),
            )));
        } else {
            connected_since = None;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A route through a third region does not prove the registered addresses.
fn is_direct(connection: &RegionConnection) -> bool {
    connection.is_up && connection.by.is_empty()
}

fn describe_attempt(from: &Side, to: &Side, connection: &RegionConnection) -> String {
    let address = connection.address.as_deref().unwrap_or_default();
    let reason = connection.reason.as_deref().unwrap_or("no response");
    format!("{} -> {} at {address}: {reason}", from.records.name, to.records.name)
}

async fn geo_status(http: &HttpClient) -> Result<GeoStatus, Failure> {
    serde_json::from_value(read(http, "/admin/v2/meridian/geo/status?topics=0").await?)
        .map_err(|error| Failure::refused(format!("cannot parse the replication status: {error}")))
}

impl Side {
    /// `flag` names the region in errors, because its name may not be known.
    async fn load(http: HttpClient, flag: &str) -> Result<Self, Failure> {
        let records = read_records(&http).await;
        let records = records.map_err(|failure| failure.map_reason(|reason| format!("{flag}: {reason}")))?;
        Ok(Self { http, records })
    }

    /// Only a region that is not registered yet can conflict with a removed one.
    async fn load_removed(&mut self, other: &RegionName) -> Result<(), Failure> {
        if *other != self.records.name && !self.records.others.contains_key(other) {
            self.records.removed = removal::removed_regions(&self.http, &self.records.name, other).await?;
        }
        Ok(())
    }

    /// `None` if the region has this record already.
    async fn store(&self, cluster: &RegionName, after: ClusterData) -> Result<Option<RecordChange>, Failure> {
        let region = &self.records.name;
        let before = self.records.others.get(cluster).cloned();
        if before.as_ref() == Some(&after) {
            return Ok(None);
        }
        if let Err(failure) = register(&self.http, region, cluster, Some(&json!(after))).await {
            // The same command may be running in the other region too.
            let is_stored = read_record(&self.http, cluster).await.is_ok_and(|stored| stored == after);
            return if is_stored { Ok(None) } else { Err(failure) };
        }
        Ok(Some(RecordChange { region: region.clone(), cluster: cluster.clone(), before, after }))
    }

    async fn connection_to(&self, other: &Self) -> Result<RegionConnection, Failure> {
        let mut status = geo_status(&self.http).await?;
        Ok(status.regions.remove(other.records.name.as_str()).unwrap_or_default().connection)
    }

    /// A region that has forgotten a peer that knows it has lost its disks, perhaps together with its own list of those namespaces.
    async fn mark_lost_namespaces(&self, other: &Self) -> Result<(), Failure> {
        let name = &self.records.name;
        if self.records.others.contains_key(&other.records.name) || !other.records.others.contains_key(name) {
            return Ok(());
        }
        let primaries = topology::primaries(&other.http).await?;
        for (namespace, _) in primaries.iter().filter(|(_, record)| record.protected) {
            let path = format!("/admin/v2/namespaces/{}/replication", namespace_path(namespace));
            let regions = strings(&read(&other.http, &path).await?);
            if regions.iter().any(|region| region == name.as_str()) {
                emptied::mark(&self.http, namespace).await?;
            }
        }
        Ok(())
    }

    /// Registers the witnesses that vote together with this region, if it has lost them with its disks. They still know the region.
    async fn copy_witnesses(&self, other: &Self) -> Result<Vec<RecordChange>, Failure> {
        let primaries = topology::primaries(&other.http).await?;
        let failovers = primaries.values().filter_map(|record| record.auto_failover.as_deref());
        let own_failovers = failovers.filter(|auto| auto.settings.voters.contains(&self.records.name));
        let voters: BTreeSet<_> = own_failovers.flat_map(|auto| &auto.settings.voters).collect();

        let mut changes = Vec::new();
        for (name, record) in &other.records.others {
            if record.witness && voters.contains(name) && !self.records.others.contains_key(name) {
                changes.extend(self.store(name, record.clone()).await?);
            }
        }
        Ok(changes)
    }
}

async fn read_records(http: &HttpClient) -> Result<RegionRecords, Failure> {
    let voter = read_voter_status(http).await?;
    let name = voter.name;
    let own = read_record(http, &name).await?;

    let listed = strings(&read(http, "/admin/v2/clusters").await?);
    let regions: Vec<_> = listed.iter().filter_map(|other| RegionName::parse(other).ok()).collect();
    let mut others = BTreeMap::new();
    for other in regions.iter().chain(voter.witnesses.keys()) {
        if *other != name {
            others.insert(other.clone(), read_record(http, other).await?);
        }
    }
    Ok(RegionRecords { name, own, others, removed: BTreeMap::new() })
}

async fn read_voter_status(http: &HttpClient) -> Result<VoterStatus, Failure> {
    let response = send_with_retry(http, "GET", &format!("/admin/v2/{VOTERS_PATH}"), None).await?;
    if matches!(response.status, 401 | 403) {
        let remedy = "  what to do: give the credentials of a super user. If the regions have different ones, use a context for each";
        return Err(response.failure().hint(remedy));
    }
    let body = if response.status == 404 { Vec::new() } else { ensure_success(response)?.body };
    let Ok(voter) = serde_json::from_slice::<VoterStatus>(&body) else {
        let remedy = "give the admin API of a region. Upgrade an older one, or use `meridian admin clusters create`";
        return Err(refuse("everything", "the server is not Meridian 0.4 or later", remedy));
    };
    if voter.is_witness {
        let reason = format!("{} is a witness, not a region", voter.name);
        return Err(refuse("everything", reason, "register it with `meridian geo add-witness`"));
    }
    Ok(voter)
}
