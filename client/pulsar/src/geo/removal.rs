//! `geo remove-region`: removes a region, which may be lost, from the records and elections of all others.
//!
//! The voters of an automatic failover change only during a pause (ADR 0044). So those in which the region votes are paused first,
//! and resumed afterwards if they can still work.
//!
//! **Invariants**
//! - R1  no policy or failover is changed before every remaining region has reported that it has no obstacle.
//! - R2  every step can be repeated, so an interrupted run is finished by the next one. That one reports a failover that is still
//!   paused, because it cannot tell whether the operator has paused it.
//! - R3  the operator is told of the pauses before they begin, because a run that is killed can say nothing.

mod losses;

use crate::access::ClientConfig;
use crate::exit::Failure;
use crate::geo::auto_failover::{pause_all, resume_all, status};
use crate::geo::protect::{Regions, refuse, require_success};
use crate::geo::regions::{send_with_retry, strings};
use crate::geo::rpc;
use crate::geo::scope::namespace_path;
use crate::geo::topology::{self, Primaries};
use crate::http::{HttpClient, encode};
use crate::notice::Notice;
use base::{NamespaceName, RegionId, RegionName};
pub use losses::Losses;
use parity::{MoveQuery, MoveRequest, pluralize};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::region_removal::RemovalPlan;
use tenancy::{AutoFailoverState, FailoverSettings, PrimaryRecord};

#[derive(Clone, Debug)]
pub struct RemovalRequest {
    pub region: RegionName,
    pub is_dry_run: bool,
    pub accepts_loss: bool,
    /// Other regions that do not respond are left for a later run.
    pub skips_unreachable: bool,
}

/// What happens to an automatic failover in which the removed region votes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "effect", rename_all = "camelCase")]
pub enum FailoverEffect {
    Continues {
        voters: BTreeSet<RegionName>,
    },
    /// It is paused, because no standby remains.
    NoStandby,
    /// It is paused.
    TooFewVoters {
        voters: BTreeSet<RegionName>,
    },
    /// It was paused before, and could be resumed.
    StaysPaused,
}

/// What the removal changes, or would change in a dry run.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Removal {
    /// The remaining regions that respond.
    pub regions: Vec<RegionName>,
    pub skipped: Vec<RegionName>,
    /// Of all these regions together.
    #[serde(flatten)]
    pub plan: RemovalPlan,
    pub failovers: BTreeMap<NamespaceName, FailoverEffect>,
    pub losses: Losses,
}

/// The namespaces of each primary region.
type ByPrimary = BTreeMap<RegionName, BTreeSet<NamespaceName>>;

/// # Errors
/// If the region is a primary, messages are known to be lost, another region is unreachable, or no majority confirms a pause.
pub async fn remove(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    request: &RemovalRequest,
) -> Result<Removal, Failure> {
    let removed = &request.region;
    let mut regions = Regions::discover(first, overrides).await?;
    let (remaining, skipped) = remaining_regions(&regions, request)?;

    // A region that has missed a move would take the removed one for the primary, or miss that it is.
    let mut records = newest_records(&regions).await?;
    if !request.is_dry_run {
        share_records(&regions, &remaining, &records).await?;
    }
    let mut plan = RemovalPlan::default();
    for region in &remaining {
        plan.extend(plan_of(&regions, region, removed).await?);
    }
    records
        .retain(|_, record| record.auto_failover.as_ref().is_some_and(|auto| auto.settings.voters.contains(removed)));
    let failovers = failover_effects(&regions, &records, removed).await?;
    let losses = losses::assess(&regions, removed, &remaining, &plan.namespaces).await?;
    let removal = Removal { regions: remaining, skipped, plan, failovers, losses };
    if request.is_dry_run {
        return Ok(removal);
    }
    require_no_obstacle(&removal, request)?; // R1

    let running = by_primary(&records, |_, record| record.running_failover().is_some());
    announce_pauses(&running); // R3
    if let Err(failure) = pause_and_remove(&mut regions, &running, &removal.regions, removed).await {
        // This may fail for the same cause.
        let was_on = by_primary(&records, |_, record| !is_paused_by_operator(record));
        if resume(&mut regions, &was_on).await.is_err() {
            let text = "automatic failovers may still be paused: `meridian geo status` shows them, and `meridian geo resume-failover` \
                        resumes them";
            Notice::InputWarning(text).emit();
        }
        return Err(failure);
    }
    let continues =
        |name: &NamespaceName| matches!(removal.failovers.get(name), Some(FailoverEffect::Continues { .. }));
    let resumed = resume(&mut regions, &by_primary(&records, |name, _| continues(name))).await;
    resumed
        .map_err(|failure| failure.hint("automatic failovers are still paused: run `meridian geo resume-failover`"))?;

    for region in &removal.regions {
        let response = regions.send(region, "DELETE", &format!("clusters/{}", encode(removed.as_str())), None).await?;
        // R2
        if response.status != 404 {
            require_success(region, &response)?;
        }
    }
    Ok(removal)
}

/// The other regions that respond, and those that are skipped.
fn remaining_regions(
    regions: &Regions,
    request: &RemovalRequest,
) -> Result<(Vec<RegionName>, Vec<RegionName>), Failure> {
    let others = regions.topology.known.keys().filter(|name| **name != request.region).cloned();
    let (remaining, skipped): (Vec<_>, Vec<_>) = others.partition(|name| regions.topology.http(name).is_ok());
    if let Some(region) = skipped.first().filter(|_| !request.skips_unreachable) {
        let cause = regions.topology.http(region).err().unwrap_or_default();
        let remedy = format!(
            "start it, or give its address with --region {region}=URL. If it is lost too, add --skip-unreachable"
        );
        return Err(refuse("everything", format!("region {region} does not respond: {cause}"), &remedy));
    }
    if remaining.is_empty() {
        let reason = format!("region {} reaches no other region", request.region);
        return Err(refuse("everything", reason, "give the --admin-url of a region that remains"));
    }
    Ok((remaining, skipped))
}

/// The newest primary record of each namespace, among all regions that respond. That may include the removed one.
async fn newest_records(regions: &Regions) -> Result<Primaries, Failure> {
    let topology = &regions.topology;
    let mut newest = Primaries::new();
    for http in topology.known.keys().filter_map(|region| topology.http(region).ok()) {
        for (namespace, record) in topology::primaries(http).await? {
            let known = newest.entry(namespace).or_default();
            if record.is_newer_than(known, |region| topology.number_of(region)) {
                *known = record;
            }
        }
    }
    Ok(newest)
}

/// Sends each record to the regions that have an older one, without waiting for replication.
async fn share_records(regions: &Regions, targets: &[RegionName], records: &Primaries) -> Result<(), Failure> {
    let topology = &regions.topology;
    for region in targets {
        for (namespace, known) in topology::primaries(regions.http(region)?).await? {
            let is_newer = |record: &&PrimaryRecord| record.is_newer_than(&known, |region| topology.number_of(region));
            let Some(record) = records.get(&namespace).filter(is_newer) else { continue };
            // A region that refuses it reports an obstacle later, if that matters.
            let query = MoveQuery { region: region.clone(), request: MoveRequest::PutRecord(Box::new(record.clone())) };
            rpc::send(topology, &namespace, &query).await;
        }
    }
    Ok(())
}

fn path_of(removed: &RegionName) -> String {
    format!("meridian/geo/regions/{}", encode(removed.as_str()))
}

/// The regions that were removed from `region`. They come with the plan for any `other` region, except from an older version.
pub(super) async fn removed_regions(
    http: &HttpClient,
    region: &RegionName,
    other: &RegionName,
) -> Result<BTreeMap<RegionName, RegionId>, Failure> {
    let response = send_with_retry(http, "GET", &format!("/admin/v2/{}", path_of(other)), None).await?;
    if response.status == 404 {
        return Ok(BTreeMap::new());
    }
    let mut plan = require_success(region, &response)?;
    Ok(serde_json::from_value(plan["removedRegions"].take()).unwrap_or_default())
}

async fn plan_of(regions: &Regions, region: &RegionName, removed: &RegionName) -> Result<RemovalPlan, Failure> {
    let response = regions.send(region, "GET", &path_of(removed), None).await?;
    if response.status == 404 {
        let reason = format!("region {region} has a node of an older version, which cannot remove a region");
        return Err(refuse("everything", reason, &format!("upgrade every node of region {region}")));
    }
    serde_json::from_value(require_success(region, &response)?)
        .map_err(|error| Failure::refused(format!("cannot parse the response of region {region}: {error}")))
}

/// `records` have an automatic failover. One whose primary is the removed region has no effect, because that is an obstacle.
async fn failover_effects(
    regions: &Regions,
    records: &Primaries,
    removed: &RegionName,
) -> Result<BTreeMap<NamespaceName, FailoverEffect>, Failure> {
    let mut effects = BTreeMap::new();
    for (primary, namespaces) in by_primary(records, |_, record| record.home.as_ref() != Some(removed)) {
        let witnesses = status(regions, &primary).await?.witnesses;
        for namespace in namespaces {
            let Some(record) = records.get(&namespace) else { continue };
            let Some(auto) = &record.auto_failover else { continue };
            let path = format!("namespaces/{}/replication", namespace_path(&namespace));
            let listed = strings(&regions.call(&primary, "GET", &path, None).await?);
            let mut voters: BTreeSet<_> = listed.iter().filter_map(|name| RegionName::parse(name).ok()).collect();
            voters.remove(removed);
            let has_standby = voters.len() > 1;
            voters.extend(witnesses.keys().cloned());

            let settings = FailoverSettings { voters, ..auto.settings.clone() };
            let effect = if !has_standby {
                FailoverEffect::NoStandby
            } else if settings.check().is_err() {
                FailoverEffect::TooFewVoters { voters: settings.voters }
            } else if is_paused_by_operator(record) {
                FailoverEffect::StaysPaused
            } else {
                FailoverEffect::Continues { voters: settings.voters }
            };
            effects.insert(namespace, effect);
        }
    }
    Ok(effects)
}

/// Also while no majority has confirmed that.
fn is_paused_by_operator(record: &PrimaryRecord) -> bool {
    record.running_failover().is_none_or(|auto| auto.state == AutoFailoverState::Pausing)
}

fn by_primary(records: &Primaries, is_wanted: impl Fn(&NamespaceName, &PrimaryRecord) -> bool) -> ByPrimary {
    let mut all = ByPrimary::new();
    for (namespace, record) in records.iter().filter(|(namespace, record)| is_wanted(namespace, record)) {
        if let Some(primary) = &record.home {
            all.entry(primary.clone()).or_default().insert(namespace.clone());
        }
    }
    all
}

fn require_no_obstacle(removal: &Removal, request: &RemovalRequest) -> Result<(), Failure> {
    let more = |count: usize, what: &str| match count {
        0 | 1 => String::new(),
        _ => format!("\n  --dry-run lists all {}", pluralize(count as u64, what)),
    };
    if let Some(first) = removal.plan.obstacles.first() {
        let more = more(removal.plan.obstacles.len(), "obstacle");
        return Err(Failure::refused(format!("everything is unchanged: {first}{more}")));
    }
    if let Some(first) = removal.losses.known.first().filter(|_| !request.accepts_loss) {
        let more = more(removal.losses.known.len(), "problem");
        let remedy = "stop its producers and wait until the regions have caught up, or add --accept-loss";
        return Err(refuse("everything", format!("{first}{more}"), remedy));
    }
    Ok(())
}

fn announce_pauses(running: &ByPrimary) {
    let namespaces: Vec<_> = running.values().flatten().collect();
    let Some(first) = namespaces.first() else { return };
    let count = pluralize(namespaces.len() as u64, "namespace");
    let text = format!(
        "pausing the automatic failover of {count}, such as {first}. If this command is interrupted, it stays paused: run the \
         command again, and then `meridian geo resume-failover`"
    );
    Notice::InputWarning(&text).emit();
}

async fn pause_and_remove(
    regions: &mut Regions,
    running: &ByPrimary,
    remaining: &[RegionName],
    removed: &RegionName,
) -> Result<(), Failure> {
    for (primary, namespaces) in running {
        regions.topology.ask_first(primary);
        let paused = pause_all(regions, namespaces, false).await?;
        share_records(regions, remaining, &paused).await?;
    }
    for region in remaining {
        // One request changes a limited number of records.
        while regions.call(region, "DELETE", &path_of(removed), None).await?["remaining"].as_u64() > Some(0) {}
    }
    Ok(())
}

async fn resume(regions: &mut Regions, paused: &ByPrimary) -> Result<(), Failure> {
    for (primary, namespaces) in paused {
        regions.topology.ask_first(primary);
        resume_all(regions, namespaces).await?;
    }
    Ok(())
}
