//! Starts, pauses and resumes the automatic failover of protected namespaces (ADR 0044).
//!
//! Each change is made in a namespace's primary region, which completes it once a majority of the voters has stored it.

use crate::access::ClientConfig;
use crate::clock;
use crate::exit::Failure;
use crate::geo::primary::Convert;
use crate::geo::protect::{Protection, Regions, refuse, require_success};
use crate::geo::regions::read;
use crate::geo::scope::{Scope, namespace_path};
use crate::geo::topology::Primaries;
use crate::geo::{disarming, primary};
use crate::http::{HttpClient, HttpResponse};
use crate::notice::Notice;
use base::{NamespaceName, RegionName};
use parity::{RegionConnection, Verdict};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::{AutoFailover, AutoFailoverError, FailoverSettings, PrimaryRecord};

pub(super) const VOTERS_PATH: &str = "meridian/geo/failover";
/// A new voter confirms nothing for one time-out, and a standby may have a backlog.
const START_TIME: Duration = Duration::from_secs(20);
const PAUSE_TIME: Duration = Duration::from_secs(10);
/// With fewer round trips per time-out, a few lost packets cause a failover.
const ROUND_TRIPS_MIN: u64 = 10;
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug)]
pub struct Wanted {
    pub timeout_ms: u64,
    pub max_loss_s: Option<u32>,
}

/// What a region or witness reports of its part in automatic failovers.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VoterStatus {
    pub name: RegionName,
    pub is_witness: bool,
    pub is_supported: bool,
    #[serde(default)]
    pub witnesses: BTreeMap<RegionName, RegionConnection>,
    /// Those of a witness.
    #[serde(default)]
    pub regions: BTreeMap<RegionName, RegionConnection>,
    /// The namespaces that this node of their primary does not serve, because it has no lease.
    #[serde(default)]
    pub fenced: Vec<NamespaceName>,
    /// Of the last renewal with each voter.
    #[serde(default)]
    pub round_trips_ms: BTreeMap<RegionName, u64>,
    /// `None` unless they were requested, and from a node of an older version.
    #[serde(default)]
    pub verdicts: Option<Verdicts>,
}

/// The verdicts on the standbys of each namespace that has an automatic failover.
pub type Verdicts = BTreeMap<NamespaceName, Vec<Verdict>>;

/// `None` if the node does not tell this caller.
pub async fn voter_status_with_verdicts(http: &HttpClient) -> Option<VoterStatus> {
    serde_json::from_value(read(http, &format!("/admin/v2/{VOTERS_PATH}?verdicts=true")).await.ok()?).ok()
}

/// The verdicts that a node has `reported`, or else those that the record alone allows.
pub fn verdicts_of(namespace: &NamespaceName, record: &PrimaryRecord, reported: Option<&Verdicts>) -> Vec<Verdict> {
    if let Some(verdicts) = reported.and_then(|all| all.get(namespace)) {
        return verdicts.clone();
    }
    let Some(auto) = record.auto_failover.as_deref() else { return Vec::new() };
    auto.standbys.keys().map(|standby| Verdict::of_record(auto, standby)).collect()
}

/// # Errors
/// If the region is unreachable, or has a node of an older version.
pub(super) async fn status(regions: &Regions, region: &RegionName) -> Result<VoterStatus, Failure> {
    let response = regions.send(region, "GET", VOTERS_PATH, None).await?;
    let status = match response.status {
        404 => None,
        _ => serde_json::from_value::<VoterStatus>(require_success(region, &response)?).ok(),
    };
    status.filter(|status| status.is_supported).ok_or_else(|| {
        let reason =
            format!("region {region} has a node of an older version, which cannot take part in an automatic failover");
        refuse("everything", reason, &format!("upgrade every node of region {region}"))
    })
}

/// Checks that the namespaces would have enough voters, and that every region reaches every witness.
pub(super) async fn require_voters(
    regions: &Regions,
    namespaces: &BTreeMap<NamespaceName, Option<Convert>>,
    protection: &Protection,
    Wanted { timeout_ms, max_loss_s }: Wanted,
) -> Result<(), Failure> {
    if namespaces.is_empty() {
        return Err(refuse(
            "everything",
            "the tenant has no namespace that later ones could take these settings from",
            "create one",
        ));
    }
    let witnesses = status(regions, &protection.primary).await?.witnesses;
    let mut members = BTreeSet::new();
    for (namespace, convert) in namespaces {
        let replicas = regions.topology.namespace_regions(namespace).await?.into_iter().map(|member| member.name);
        let mut voters: BTreeSet<_> =
            replicas.chain(protection.standbys.clone()).chain([protection.primary.clone()]).collect();
        members.extend(voters.clone());
        voters.extend(witnesses.keys().cloned());
        let settings = FailoverSettings { timeout_ms, max_loss_s, voters };
        let record = super::primary::newest(&regions.topology.namespace_regions(namespace).await?);
        let checked = if convert.is_some() { settings.check() } else { record.check_settings(&settings) };
        checked.map_err(|error| unchanged(namespace, &error))?;
    }
    for region in &members {
        let theirs = status(regions, region).await?.witnesses;
        if let Some(witness) = witnesses.keys().find(|witness| !theirs.get(*witness).is_some_and(|link| link.is_up)) {
            let cause = theirs.get(witness).map_or(Some("it is not registered there"), |link| link.reason.as_deref());
            let reason =
                format!("region {region} is not connected to witness {witness}: {}", cause.unwrap_or("no response"));
            return Err(refuse(
                "everything",
                reason,
                "run `meridian geo add-witness` again, or `meridian geo remove-witness`",
            ));
        }
    }
    Ok(())
}

fn unchanged(namespace: &NamespaceName, error: &AutoFailoverError) -> Failure {
    Failure::refused(format!("{namespace} is unchanged: {error}"))
}

/// Other settings than the current ones apply after a pause.
pub(super) async fn start(
    regions: &Regions,
    namespaces: &BTreeSet<NamespaceName>,
    protection: &Protection,
    wanted: Wanted,
) -> Result<(), Failure> {
    let home = &protection.primary;
    let body = json!({ "do": "start", "timeout_ms": wanted.timeout_ms, "max_loss_s": wanted.max_loss_s });
    let mut started = Primaries::new();
    for namespace in namespaces {
        let mut response = send(regions, home, namespace, &body).await?;
        if response.status == 409 {
            pause_all(regions, &[namespace.clone()].into(), false).await?;
            response = send(regions, home, namespace, &body).await?;
        }
        started.insert(namespace.clone(), record_in(home, &response)?);
    }
    await_eligible(regions, &mut started).await?;
    let slowest = status(regions, home).await?.round_trips_ms.into_iter().max_by_key(|(_, ms)| *ms);
    if let Some((voter, ms)) = slowest.filter(|(_, ms)| ms * ROUND_TRIPS_MIN > wanted.timeout_ms) {
        Notice::InputWarning(&format!(
            "a round trip from region {home} to voter {voter} takes {ms} ms, so a few lost packets can cause a failover: use \
             --auto-failover {}s or more",
            (ms * ROUND_TRIPS_MIN).div_ceil(1_000)
        ))
        .emit();
    }
    Ok(())
}

/// Pauses or resumes the namespaces in `scope` that have an automatic failover. Returns their records.
///
/// # Errors
/// If none has one, a primary region is unreachable, or no majority confirms a pause.
pub async fn set_paused(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    scope: &Scope,
    pause: Option<bool>,
) -> Result<Primaries, Failure> {
    let regions = Regions::discover(first, overrides).await?;
    let namespaces = super::regions::namespaces(&regions.topology.regions, scope).await?;
    if let Some(force) = pause {
        return pause_all(&regions, &namespaces, force).await;
    }
    resume_all(&regions, &namespaces).await
}

pub(super) async fn resume_all(regions: &Regions, namespaces: &BTreeSet<NamespaceName>) -> Result<Primaries, Failure> {
    let mut resumed = change_all(regions, namespaces, &json!({ "do": "resume" })).await?;
    await_eligible(regions, &mut resumed).await?;
    Ok(resumed)
}

pub(super) async fn pause_all(
    regions: &Regions,
    namespaces: &BTreeSet<NamespaceName>,
    force: bool,
) -> Result<Primaries, Failure> {
    let mut records = change_all(regions, namespaces, &json!({ "do": "pause", "force": force })).await?;
    match await_all(regions, &mut records, PAUSE_TIME, AutoFailover::is_paused).await?.first() {
        None => Ok(records),
        Some(namespace) => Err(Failure::refused(format!(
            "the automatic failover of {namespace} is not paused yet: no majority of its voters has confirmed that, so a standby may \
             still take over\n  what to do: reconnect the voters, which completes the pause; `meridian geo resume-failover` undoes it. \
             If you know that no standby is running, use `meridian geo \
             pause-failover --namespace {namespace} --force`"
        ))),
    }
}

async fn change_all(
    regions: &Regions,
    namespaces: &BTreeSet<NamespaceName>,
    body: &Value,
) -> Result<Primaries, Failure> {
    let mut changed = Primaries::new();
    for namespace in namespaces {
        let record = primary::newest(&regions.topology.namespace_regions(namespace).await?);
        if let Some(home) = record.home.as_ref().filter(|_| record.auto_failover.is_some()) {
            changed.insert(namespace.clone(), record_in(home, &send(regions, home, namespace, body).await?)?);
        }
    }
    match namespaces.first().filter(|_| changed.is_empty()) {
        Some(namespace) => Err(unchanged(namespace, &AutoFailoverError::Missing)),
        None => Ok(changed),
    }
}

async fn await_eligible(regions: &Regions, records: &mut Primaries) -> Result<(), Failure> {
    let is_ready = |auto: &AutoFailover| auto.standbys.keys().any(|region| auto.is_eligible(region));
    await_all(regions, records, START_TIME, is_ready).await?;
    disarming::warn_unless_armed(regions, records).await;
    Ok(())
}

/// Rereads each record until it `is_done`, or none has been for `patience`. Returns the namespaces that are not.
async fn await_all(
    regions: &Regions,
    records: &mut Primaries,
    patience: Duration,
    is_done: impl Fn(&AutoFailover) -> bool,
) -> Result<Vec<NamespaceName>, Failure> {
    let mut deadline = clock::now() + patience;
    let mut waiting = Vec::new();
    for (namespace, record) in records {
        while let Some(home) = record.home.clone().filter(|_| !record.auto_failover.as_deref().is_some_and(&is_done)) {
            let path = format!("meridian/geo/homes/{}", namespace_path(namespace));
            *record = record_in(&home, &regions.send(&home, "GET", &path, None).await?)?;
            if record.auto_failover.as_deref().is_some_and(&is_done) {
                deadline = clock::now() + patience;
            } else if clock::now() < deadline {
                tokio::time::sleep(POLL_INTERVAL).await;
            } else {
                waiting.push(namespace.clone());
                break;
            }
        }
    }
    Ok(waiting)
}

async fn send(
    regions: &Regions,
    home: &RegionName,
    namespace: &NamespaceName,
    body: &Value,
) -> Result<HttpResponse, Failure> {
    regions.send(home, "POST", &format!("{VOTERS_PATH}/{}", namespace_path(namespace)), Some(body)).await
}

fn record_in(region: &RegionName, response: &HttpResponse) -> Result<PrimaryRecord, Failure> {
    serde_json::from_value(require_success(region, response)?)
        .map_err(|error| Failure::refused(format!("cannot parse the response of region {region}: {error}")))
}
