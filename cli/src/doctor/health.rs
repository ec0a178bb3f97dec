//! Health checks of a running region. A *problem* means that clients are rejected, or that one more failure loses data.

mod limits;
mod losses;

use super::region::{Facts, Member, NodeReport, UnusedPolicy};
use super::start::space;
use super::{certificate, offload_store};
use crate::finding::Level::{Note, Problem, Warning};
use crate::finding::{Finding, Level, short_list};
use parity::{GeoStatus, format_duration, pluralize};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum replication lag, as in the alerts.
const LAG_MAX_MS: u64 = 60_000;
/// Maximum clock skew between nodes, and maximum offset from this machine.
const SKEW_MAX_MS: i64 = 1_000;
const OFFSET_MAX_MS: i64 = 5_000;

/// Metrics that are 0 while all replicas exist, with the finding for a nonzero value.
#[rustfmt::skip]
const REPLICA_METRICS: [(&str, Level, &str, &str); 6] = [
    ("meridian_ledgers_without_copies", Problem, "ledgers have entries with no readable replica", "start the node that has them: the leader's log names them"),
    ("meridian_journal_damaged", Problem, "or more objects of the storage class object are missing or damaged", "restore the objects that the log names, or see docs/guides/lost-data.md"),
    ("meridian_entries_below_ack_quorum", Problem, "entries have fewer replicas than the ack quorum", "start the missing node immediately"),
    ("meridian_ledgers_in_limbo", Warning, "ledgers may have lost entries on a node", "they are checked automatically. If a node is down, start it, since topics may be unavailable until then, and stop no other. If the count does not fall, two replicas may be lost: see docs/guides/lost-data.md"),
    ("meridian_under_replicated_entries", Warning, "entries are under-replicated", "restart no node until that is 0; if it lasts, start or replace the missing node"),
    ("meridian_ledgers_unchecked", Warning, "ledgers were recovered, and their replicas are not all checked", "restart no node until that is 0"),
];

/// Metrics of automatic failovers, with the value that is a finding.
#[rustfmt::skip]
const FAILOVER_METRICS: [(&str, u64, Level, &str); 5] = [
    ("meridian_failover_fenced", 1, Problem, "is not served, because no majority of the voters renews its lease"),
    ("meridian_failover_blocked", 1, Problem, "has a silent primary region, and this region does not take over"),
    ("meridian_failover_eligible_standbys", 0, Warning, "has no standby that may be elected"),
    ("meridian_failover_rehearsal_failed", 1, Warning, "has a standby that has failed its rehearsal of an election"),
    ("meridian_failover_voter_connected", 0, Warning, "is not connected, and votes on automatic failovers"),
];

pub(crate) fn evaluate(facts: &Facts) -> Vec<Finding> {
    if let Some(finding) = unreachable_addresses(facts) {
        return vec![finding];
    }
    let mut found = nodes(facts);
    found.push(quorum(facts));
    found.extend(super::roles::evaluate(&facts.status.nodes));
    found.extend(storage(facts));
    found.extend(volumes(facts));
    found.extend(metadata(facts));
    found.extend(memory(facts));
    found.extend(limits::evaluate(facts));
    found.extend(shards(facts));
    found.extend(repair(facts));
    found.extend(lag(facts));
    found.extend(failovers(facts));
    found.extend(clocks(facts));
    found.extend(certificates(facts));
    found.extend(stores(facts));
    found.extend(truncated_topics(facts));
    found.extend(losses::evaluate(facts));
    found.extend(deleted_tables(facts));
    found.extend(emptied(facts));
    found.extend(policies(facts));
    found
}

fn reports(facts: &Facts) -> impl Iterator<Item = (u64, &NodeReport)> {
    facts.reports.iter().filter_map(|(id, report)| Some((*id, report.as_ref().ok()?)))
}

/// The node, labels and value of each sample of a metric.
fn samples<'a>(facts: &'a Facts, name: &'a str) -> impl Iterator<Item = (u64, &'a str, u64)> {
    let pages = reports(facts).filter_map(|(id, report)| Some((id, report.metrics.as_ref().ok()?)));
    pages.flat_map(move |(id, page)| {
        page.lines().filter_map(move |line| {
            let (labels, value) = line.strip_prefix(name)?.strip_prefix('{')?.rsplit_once("} ")?;
            Some((id, labels, value.parse::<f64>().ok()? as u64))
        })
    })
}

/// The node of the admin URL has responded. So if no node does at its own address, the region's health is unknown.
fn unreachable_addresses(facts: &Facts) -> Option<Finding> {
    if facts.status.nodes.len() < 2 || reports(facts).next().is_some() {
        return None;
    }
    let reason = facts.reports.values().find_map(|report| report.as_ref().err())?;
    let text = format!("the region is not checked, because no node responds at its advertised address: {reason}");
    let remedy =
        "run the check where those addresses are reachable, or upgrade the nodes so that they forward requests";
    Some(Problem.of("nodes", text).remedy(remedy))
}

fn nodes(facts: &Facts) -> Vec<Finding> {
    let mut found = Vec::new();
    for member in &facts.status.nodes {
        let node = format!("node {} ({})", member.id, member.http_url);
        match facts.reports.get(&member.id) {
            None if member.role == "broker" => {
                found.push(Note.of("nodes", format!("{node} is a broker that is down: it is removed automatically")));
            }
            None if let Some(successor) = member.replaced_by => found.push(
                Warning
                    .of("nodes", format!("{node} is replaced by node {successor}, which is copying its entries"))
                    .remedy("it is removed once all are copied; if some cannot be, the metadata leader's log names them"),
            ),
            None => found.push(Problem.of("nodes", format!("{node} is down")).remedy(format!(
                "start it on its data directory, or on an empty one if that is lost; to give it up: meridian admin cluster remove-node {}",
                member.id
            ))),
            Some(Err(reason)) => found.push(
                Problem
                    .of("nodes", format!("{node} is recorded as up but does not respond: {reason}"))
                    .remedy("see whether it runs, and whether this machine reaches its address"),
            ),
            Some(Ok(report)) => {
                let errors = report.metrics.as_ref().err().into_iter().chain(report.survey.as_ref().err());
                found.extend(errors.map(|reason| {
                    Warning
                        .of("nodes", format!("{node} is not checked in full: {reason}"))
                        .remedy("run the check again")
                }));
                found.extend(member.shards.iter().any(|shard| !shard.active).then(|| {
                    Warning
                        .of("nodes", format!("{node} uses one of its {} shards", member.shards.len()))
                        .remedy("upgrade or remove the nodes that run an older version")
                }));
                found.extend(member.draining.then(|| Note.of("nodes", format!("{node} is draining"))));
                found.extend(readiness(&node, member));
            }
        }
    }
    if found.is_empty() {
        found.push(Level::Ok.of("nodes", format!("{} of {0} are up", facts.status.nodes.len())));
    }
    found
}

fn readiness(node: &str, member: &Member) -> Option<Finding> {
    if member.draining {
        return None;
    }
    if member.awaits_stop {
        let cause = format!("{node} was asked to stop, and waits until the region can do without it");
        let remedy = format!(
            "`meridian admin cluster can-stop {}` shows why it cannot restart. If it was scaled away, its log shows why it \
             cannot leave",
            member.id
        );
        return Some(Warning.of("nodes", cause).remedy(remedy));
    }
    let reason = member.not_ready.as_ref()?;
    let remedy = "load balancers send it no new clients meanwhile; stop no other node";
    Some(Warning.of("nodes", format!("{node} is not ready, because {reason}")).remedy(remedy))
}

/// Counts the voters that respond, not those recorded as up: without a majority, a node's failure cannot be recorded.
fn quorum(facts: &Facts) -> Finding {
    let voters: Vec<&Member> =
        facts.status.nodes.iter().filter(|one| ["leader", "voter"].contains(&one.metadata.as_str())).collect();
    let up = voters.iter().filter(|voter| facts.unreachable_reason(voter).is_none()).count();
    let majority = voters.len() / 2 + 1;
    let leader = voters.iter().find(|voter| voter.metadata == "leader" && facts.unreachable_reason(voter).is_none());
    let votes = format!("{up} of {} voters of the metadata respond", voters.len());
    match leader {
        _ if up < majority => Problem
            .of("quorum", format!("{votes}, which is not a majority: topics are unavailable"))
            .remedy("start the nodes that are down; if their disks are lost, see `meridian admin cluster recover`"),
        None => Problem
            .of("quorum", format!("{votes}, and none of them leads"))
            .remedy("check again in a moment; if it lasts, see whether nodes reach each other's peer_port"),
        Some(_) if up == majority && voters.len() > 1 => Warning
            .of("quorum", format!("{votes}: the next loss stops the region"))
            .remedy("have three voters running before any is restarted"),
        Some(leader) => Level::Ok.of("quorum", format!("{votes}, and node {} leads", leader.id)),
    }
}

fn storage(facts: &Facts) -> Vec<Finding> {
    let failed = reports(facts).filter_map(|(id, report)| Some((id, report.probe.as_ref().err()?)));
    let remedy = "it needs a majority, and free space on enough nodes; a restart fixes neither";
    let mut found: Vec<Finding> = failed
        .map(|(id, reason)| {
            Problem.of("storage", format!("node {id} cannot store a message and read it back: {reason}")).remedy(remedy)
        })
        .collect();
    let full = facts.status.nodes.iter().filter(|member| member.up && member.disk_full);
    let remedy = "free space on its volume, or consume or delete topics";
    found.extend(full.map(|member| {
        Problem.of("disk", format!("the disk of node {} is full: it takes no entries", member.id)).remedy(remedy)
    }));
    found.extend(samples(facts, "meridian_disk_failed").filter(|(.., failed)| *failed > 0).map(|(id, labels, _)| {
        Warning
            .of("disk", format!("a disk has failed{}", location(id, labels)))
            .remedy("replace it, and restart the node with --lost-disk ID; `meridian admin cluster disks`, with that node's --admin-url, shows the ID")
    }));
    if found.is_empty() && reports(facts).next().is_some() {
        found.push(Level::Ok.of("storage", "each node that responds has stored a message and read it back"));
    }
    found
}

/// The node of a sample, and its directory if it names one.
fn location(node: u64, labels: &str) -> String {
    match labels.split_once("path=\"").and_then(|(_, rest)| rest.split_once('"')) {
        Some((path, _)) => format!(" on node {node} at {path}"),
        None => format!(" on node {node}"),
    }
}

/// The volumes that are low on space, or else the one with the least free space.
fn volumes(facts: &Facts) -> Vec<Finding> {
    let by_volume = |name| -> BTreeMap<(u64, &str), u64> {
        samples(facts, name).map(|(id, labels, bytes)| ((id, labels), bytes)).collect()
    };
    let used = by_volume("meridian_volume_used_bytes");
    let sizes = by_volume("meridian_volume_size_bytes");
    let mut free: Vec<_> = by_volume("meridian_volume_free_bytes").into_iter().collect();
    free.sort_by_key(|(_, bytes)| *bytes);
    let all = free.into_iter().filter_map(|(volume, free)| {
        // Older nodes report only the size.
        let used = used.get(&volume).copied().or_else(|| Some(sizes.get(&volume)?.saturating_sub(free)))?;
        Some(space(&location(volume.0, volume.1), free, used))
    });
    all.enumerate().filter(|(index, found)| *index == 0 || found.level > Level::Ok).map(|(_, found)| found).collect()
}

/// How full the metadata store is, by the thresholds of the alerts. Older nodes do not report it.
fn metadata(facts: &Facts) -> Option<Finding> {
    let of_nodes = |name| samples(facts, name).map(|(.., bytes)| bytes);
    let size = of_nodes("meridian_metadata_size_bytes").max()?;
    // The lowest limit applies while a node of an older version runs, or when its node leads.
    let limit = of_nodes("meridian_metadata_limit_bytes").min()?;
    let used = format!("the metadata store uses {} of {} MiB", size >> 20, limit >> 20);
    let remedy = "shorten retention, consume backlogs, delete topics, or raise storage.metadata_limit_bytes";
    Some(match size.saturating_mul(100).checked_div(limit)? {
        98.. => Problem
            .of("metadata", format!("{used}: at the limit, publishing and new topics are refused"))
            .remedy(remedy),
        85.. => Warning.of("metadata", used).remedy(remedy),
        _ => Level::Ok.of("metadata", used),
    })
}

/// The nodes under memory pressure, or else the one nearest to its limit. Older nodes report none.
fn memory(facts: &Facts) -> Vec<Finding> {
    let by_node = |name| samples(facts, name).map(|(id, _, bytes)| (id, bytes >> 20)).collect::<BTreeMap<u64, u64>>();
    let resident = by_node("meridian_memory_resident_bytes");
    let limits = by_node("meridian_memory_limit_bytes");
    let remedy = "raise --memory-limit, add nodes, or set quotas for memory, topics and connections";
    let nodes = samples(facts, "meridian_memory_pressure").filter_map(|(id, _, pressure)| {
        let used = *resident.get(&id)?;
        let limit = *limits.get(&id)?;
        let cause = format!("node {id} uses {used} of {limit} MiB");
        let finding = match pressure {
            0 => Level::Ok.of("memory", cause),
            1 => Warning.of("memory", format!("{cause}: its caches and buffers are reduced")).remedy(remedy),
            _ => Problem
                .of("memory", format!("{cause}: it restricts its largest tenants and new connections"))
                .remedy(remedy),
        };
        Some((limit.saturating_sub(used), finding))
    });
    let mut nodes: Vec<(u64, Finding)> = nodes.collect();
    nodes.sort_by_key(|(free, _)| *free);
    let all = nodes.into_iter().map(|(_, found)| found).enumerate();
    all.filter(|(index, found)| *index == 0 || found.level > Level::Ok).map(|(_, found)| found).collect()
}

fn shards(facts: &Facts) -> impl Iterator<Item = Finding> {
    let all = move || samples(facts, "meridian_shard_saturated");
    all().filter(|(.., saturated)| *saturated > 0).filter_map(move |(id, labels, _)| {
        let shard: usize = labels.rsplit('"').nth(1)?.parse().ok()?;
        let remedy = server::saturation_remedy(shard, all().filter(|(node, ..)| *node == id).count());
        let cause = format!("shard {shard} of node {id} is saturated while other cores are idle");
        Some(Warning.of("shards", cause).remedy(remedy))
    })
}

/// Only the leader reports replica counts.
fn repair(facts: &Facts) -> Vec<Finding> {
    let lacks = REPLICA_METRICS.iter().filter_map(|(name, level, what, remedy)| {
        let most = samples(facts, name).map(|(.., value)| value).max().filter(|most| *most > 0)?;
        Some(level.of("repair", format!("{most} {what}")).remedy(*remedy))
    });
    let mut found: Vec<Finding> = lacks.collect();
    let leads = |id: u64| facts.status.nodes.iter().any(|member| member.id == id && member.metadata == "leader");
    if found.is_empty() {
        found.push(match samples(facts, REPLICA_METRICS[0].0).any(|(id, ..)| leads(id)) {
            true => Level::Ok.of("repair", "no entry is known to be under-replicated"),
            false => Note.of("repair", "not known: no leader reports replica counts"),
        });
    }
    for (id, _, running) in samples(facts, "meridian_repairs_running").filter(|(.., running)| *running > 0) {
        let copied = samples(facts, "replication_worker_NUM_BYTES_WRITTEN").find(|(node, ..)| *node == id);
        let mib = copied.map_or(0, |(.., bytes)| bytes >> 20);
        found.push(Note.of("repair", format!("node {id} is copying {running} ledgers ({mib} MiB since it started)")));
    }
    found
}

fn truncated_topics(facts: &Facts) -> Option<Finding> {
    let count: u64 = samples(facts, "meridian_broker_topics_truncated").map(|(.., count)| count).sum();
    let cause = format!("topics with write caching may have lost their last messages in a power loss: {count}");
    let remedy = "meridian_topics_truncated names them; publish what is missing again. Unloading a topic after its next message clears this";
    (count > 0).then(|| Warning.of("power-loss", cause).remedy(remedy))
}

fn emptied(facts: &Facts) -> Option<Finding> {
    let count = samples(facts, "meridian_emptied_namespaces").map(|(.., count)| count).max().filter(|n| *n > 0)?;
    let cause = format!(
        "this region has started on old or empty disks, and does not serve {}",
        pluralize(count, "protected namespace")
    );
    let remedy = "connect it to its peers. If it was their primary and no standby is elected, run `meridian geo failover \
                  --accept-loss`. `meridian geo check` shows what it still needs. Run `meridian geo start-fresh` only if no \
                  other region has the data";
    Some(Problem.of("failover", cause).remedy(remedy))
}

fn deleted_tables(facts: &Facts) -> Option<Finding> {
    let count = samples(facts, "meridian_deleted_tables_overdue").map(|(.., count)| count).max().filter(|n| *n > 0)?;
    let remedy = "start a worker, or see docs/reference/tables.md#storage-and-deletion";
    Some(Warning.of("tables", format!("tables of deleted namespaces still have files: {count}")).remedy(remedy))
}

fn failovers(facts: &Facts) -> impl Iterator<Item = Finding> {
    let paused = samples(facts, "meridian_failover_paused").filter(|(.., value)| *value == 1);
    let paused: BTreeSet<_> = paused.map(|(_, labels, _)| labels).collect();
    FAILOVER_METRICS.into_iter().filter_map(move |(name, bad, level, what)| {
        // The last label names the namespace or the voter.
        let found = samples(facts, name).filter(|(_, labels, value)| *value == bad && !paused.contains(labels));
        let names: BTreeSet<_> = found.filter_map(|(_, labels, _)| labels.rsplit('"').nth(1)).collect();
        let others = if names.len() > 1 { format!(", like {} more", names.len() - 1) } else { String::new() };
        let text = format!("{} {what}{others}", names.first()?);
        Some(level.of("failover", text).remedy("`meridian geo status` shows the cause and what to do"))
    })
}

fn lag(facts: &Facts) -> Vec<Finding> {
    let surveys = reports(facts).filter_map(|(_, report)| report.survey.clone().ok());
    let total = surveys.reduce(|mut total: GeoStatus, survey| {
        total.add(survey, 0);
        total
    });
    let judge = |(name, remote): (String, parity::RemoteStatus)| {
        let behind = format!(
            "region {name} lacks {}, the oldest {} old",
            pluralize(remote.lag.messages, "message"),
            format_duration(remote.lag.age_ms)
        );
        let advice = remote.advice.unwrap_or_else(|| "`meridian geo status` names the topics".to_owned());
        match (remote.is_well, remote.held) {
            (false, _) => Problem
                .of(
                    "lag",
                    format!(
                        "replication to region {name}: {}; it lacks {}",
                        remote.state,
                        pluralize(remote.lag.messages, "message")
                    ),
                )
                .remedy(advice),
            (true, held @ 1..) => Warning
                .of("lag", format!("{behind}; publishing to {} waits for it", pluralize(held, "topic")))
                .remedy(advice),
            (true, 0) if remote.lag.age_ms > LAG_MAX_MS => Warning.of("lag", behind).remedy(advice),
            (true, 0) => Level::Ok.of("lag", format!("replication to region {name}: {}", remote.state)),
        }
    };
    total.into_iter().flat_map(|total| total.regions).map(judge).collect()
}

/// A node's clock offset is known only within the round-trip time, so only skew beyond those bounds counts.
fn clocks(facts: &Facts) -> Option<Finding> {
    let bounds = reports(facts).filter_map(|(id, report)| {
        let taken_at = report.survey.as_ref().ok()?.taken_at;
        let (before, after) = report.sampled_ms;
        Some((id, taken_at.cast_signed() - after.cast_signed(), taken_at.cast_signed() - before.cast_signed()))
    });
    let bounds: Vec<(u64, i64, i64)> = bounds.collect();
    let (fast, least, _) = bounds.iter().max_by_key(|(_, least, _)| *least)?;
    let (slow, _, most) = bounds.iter().min_by_key(|(.., most)| *most)?;
    let remedy = "synchronize all clocks with NTP: tokens, expiry, delays and retention depend on them";
    let offset = (*least).max(-most);
    // Such a node reports the region's time, not its own.
    if let Some((id, _, off_s)) = samples(facts, "meridian_clock_correction_seconds").find(|(.., off_s)| *off_s > 0) {
        let off = format_duration(off_s.saturating_mul(1000));
        let text = format!("the clock of node {id} is {off} off the region's time, which it uses instead");
        return Some(Warning.of("clock", text).remedy(remedy));
    }
    Some(match least - most {
        skew if skew > SKEW_MAX_MS => Warning
            .of(
                "clock",
                format!("the clock of node {fast} is {} ahead of node {slow}", format_duration(skew.unsigned_abs())),
            )
            .remedy(remedy),
        _ if offset > OFFSET_MAX_MS => Warning
            .of("clock", format!("the region's clock is {} off this machine's", format_duration(offset.unsigned_abs())))
            .remedy(remedy),
        _ => Level::Ok.of("clock", "the clocks agree"),
    })
}

/// Per kind, the certificates that expire soon, or else the one that expires first.
fn certificates(facts: &Facts) -> Vec<Finding> {
    let starts = samples(facts, "meridian_certificate_start_seconds");
    let starts: BTreeMap<_, _> = starts.map(|(id, labels, start_s)| ((id, labels), start_s)).collect();
    let mut ends: BTreeMap<(&str, u64, u64), Vec<u64>> = BTreeMap::new();
    for (id, labels, ends_s) in samples(facts, "meridian_certificate_end_seconds") {
        // An older node reports no start.
        let start_s = starts.get(&(id, labels)).copied().unwrap_or(ends_s);
        let name = labels.split_once("certificate=\"").and_then(|(_, rest)| rest.split('"').next()).unwrap_or_default();
        ends.entry((name, ends_s, start_s)).or_default().push(id);
    }
    let mut found = Vec::new();
    let mut last = None;
    for ((name, not_after_s, not_before_s), nodes) in ends {
        let validity = net::tls::Validity { not_before_s, not_after_s };
        let finding = certificate(name, &format!(" on node {}", short_list(nodes)), validity, facts.now_ms / 1000);
        if last.replace(name) != Some(name) || finding.level > Level::Ok {
            found.push(finding);
        }
    }
    found
}

/// Nothing for a region without tiered storage.
fn stores(facts: &Facts) -> Vec<Finding> {
    let has_store = samples(facts, "meridian_offload_cache_memory_bytes").next().is_some();
    let findings = |(id, report): (u64, &NodeReport)| match &report.store {
        Ok(Some(store)) => offload_store(&format!(" on node {id}"), store),
        _ if !has_store => Vec::new(),
        Ok(None) => vec![
            Problem
                .of("offload", format!("node {id} has no object store, so its topics cannot read offloaded data"))
                .remedy("give all nodes the same [offload] settings"),
        ],
        Err(reason) => vec![
            Warning
                .of("offload", format!("the object store of node {id} is not checked: {reason}"))
                .remedy("the store may be slow or unreachable: run the check again with --timeout 30s"),
        ],
    };
    let mut found: Vec<_> = reports(facts).flat_map(findings).collect();
    for (id, _, count) in samples(facts, "meridian_journal_stalled_topics").filter(|(.., count)| *count > 0) {
        let cause = format!("topics of the storage class object refuse messages on node {id}: {count}");
        found.push(Problem.of("offload", cause).remedy(
            "restore access to the object store, and they resume by themselves; the node's log has the store's error",
        ));
    }
    let stores: Vec<_> = reports(facts).filter_map(|(_, report)| report.store.as_ref().ok()?.as_ref()).collect();
    found.extend(super::store_differences(&stores));
    found
}

fn policies(facts: &Facts) -> Vec<Finding> {
    let finding = |UnusedPolicy { warning, count, examples }: &UnusedPolicy| {
        let more = count.saturating_sub(examples.len() as u64);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        Warning
            .of("policies", format!("{warning}. It is set on {}{more}", examples.join(", ")))
            .remedy("make sure that nothing relies on it; remove the policy to end this warning")
    };
    match &facts.unused_policies {
        Ok(unused) if unused.is_empty() => vec![Level::Ok.of("policies", "no stored policy is ignored")],
        Ok(unused) => unused.iter().map(finding).collect(),
        Err(reason) => vec![Note.of("policies", format!("not checked: {reason}"))],
    }
}

#[cfg(test)]
mod tests {
    use super::super::region::{DamagedTopic, RecordedLoss, Status};
    use super::*;
    use parity::{Lag, RemoteStatus};

    const NOW_MS: u64 = 1_000_000_000;

    fn healthy() -> Facts {
        let role = |id| if id == 1 { "leader" } else { "voter" }.to_owned();
        let nodes = (1..=3).map(|id| Member { id, up: true, metadata: role(id), ..Member::default() }).collect();
        let report = NodeReport {
            probe: Ok(()),
            metrics: Ok("# HELP x\nmeridian_ledgers_without_copies{cluster=\"east\"} 0\n".to_owned()),
            survey: Ok(GeoStatus { taken_at: NOW_MS, ..GeoStatus::default() }),
            store: Ok(None),
            damaged: Vec::new(),
            sampled_ms: (NOW_MS - 5, NOW_MS + 5),
        };
        let reports = (1..=3).map(|id| (id, Ok(report.clone()))).collect();
        Facts {
            status: Status { region: "east".to_owned(), nodes },
            reports,
            unused_policies: Ok(Vec::new()),
            recorded_losses: Ok(Vec::new()),
            now_ms: NOW_MS,
        }
    }

    fn of(facts: &mut Facts, id: u64) -> &mut NodeReport {
        facts.reports.get_mut(&id).unwrap().as_mut().unwrap()
    }

    fn add_metric(facts: &mut Facts, line: &str) {
        of(facts, 1).metrics.as_mut().unwrap().push_str(line);
    }

    fn single_node_with(facts: &mut Facts, is_healthy: bool, age_ms: u64) {
        facts.status.nodes.truncate(1);
        facts.reports.retain(|id, _| *id == 1);
        let remote =
            RemoteStatus { is_well: is_healthy, lag: Lag { messages: 3, bytes: 9, age_ms }, ..RemoteStatus::default() };
        of(facts, 1).survey.as_mut().unwrap().regions.insert("west".to_owned(), remote);
    }

    #[test]
    #[rustfmt::skip]
    fn each_fault_of_a_region_has_its_findings_and_no_others() {
        type Row = (fn(&mut Facts), &'static [(Level, &'static str)], &'static str);
        let rows: [Row; 42] = [
            (|_| (), &[], ""),
            (|f| (1..=2).for_each(|id| of(f, id).store = Ok(Some(server::preflight::StoreReport { prefix: Some(id.to_string()), ..Default::default() }))), &[(Warning, "offload")], "prefixes: '1', '2'"),
            (|f| of(f, 1).store = Ok(Some(server::preflight::StoreReport { warnings: vec!["has versioning".into()], ..Default::default() })), &[(Note, "offload")], "has versioning"),
            (|f| drop(f.reports.remove(&3)), &[(Problem, "nodes"), (Warning, "quorum")], "remove-node 3"),
            (|f| f.reports.extend([2, 3].map(|id| (id, Err("refused".into())))), &[(Problem, "nodes"), (Problem, "nodes"), (Problem, "quorum")], "not a majority"),
            (|f| f.reports.extend([1, 2, 3].map(|id| (id, Err("refused".into())))), &[(Problem, "nodes")], "no node responds at its advertised address"),
            (|f| f.status.nodes[0].metadata = "voter".into(), &[(Problem, "quorum"), (Note, "repair")], "none of them leads"),
            (|f| of(f, 2).metrics = Err("busy".into()), &[(Warning, "nodes")], "not checked in full: busy"),
            (|f| of(f, 2).probe = Err("no room".into()), &[(Problem, "storage")], "no room"),
            (|f| f.status.nodes[1].disk_full = true, &[(Problem, "disk")], "node 2 is full"),
            (|f| add_metric(f, "meridian_volume_free_bytes{} 1e9\nmeridian_volume_size_bytes{} 1e10"), &[(Warning, "disk")], "free on node 1"),
            (|f| add_metric(f, "meridian_metadata_size_bytes{} 8e8\nmeridian_metadata_limit_bytes{} 1e9"), &[], ""),
            (|f| add_metric(f, "meridian_metadata_size_bytes{} 9e8\nmeridian_metadata_limit_bytes{} 1e9"), &[(Warning, "metadata")], "858 of 953 MiB"),
            (|f| add_metric(f, "meridian_metadata_size_bytes{} 1e9\nmeridian_metadata_limit_bytes{} 1e9"), &[(Problem, "metadata")], "shorten retention"),
            (|f| add_metric(f, "meridian_memory_pressure{} 1\nmeridian_memory_resident_bytes{} 9e8\nmeridian_memory_limit_bytes{} 1e9"), &[(Warning, "memory")], "node 1 uses 858 of 953 MiB"),
            (|f| add_metric(f, "meridian_limit_used_percent{limit=\"amqp_queues\"} 79"), &[], ""),
            (|f| add_metric(f, "meridian_limit_used_percent{cluster=\"east\",limit=\"amqp_queues\"} 80"), &[(Warning, "limits")], "80% of the limit amqp_queues"),
            (|f| add_metric(f, "meridian_limit_used_percent{limit=\"revocations\"} 100"), &[(Problem, "limits")], "raise [limits] revocations"),
            (|f| add_metric(f, "meridian_shard_saturated{shard=\"0\"} 1"), &[(Warning, "shards")], "with more --shards"),
            (|f| add_metric(f, "meridian_shard_saturated{shard=\"0\"} 0\nmeridian_shard_saturated{shard=\"1\"} 1"), &[(Warning, "shards")], "shard 1 of node 1"),
            (|f| add_metric(f, "meridian_under_replicated_entries{a=\"b\"} 12"), &[(Warning, "repair")], "12 entries are under-replicated"),
            (|f| add_metric(f, "meridian_repairs_running{a=\"b\"} 4"), &[(Note, "repair")], "is copying 4 ledgers"),
            (|f| add_metric(f, "meridian_entries_below_ack_quorum{a=\"b\"} 1e3"), &[(Problem, "repair")], "1000 entries"),
            (|f| add_metric(f, "meridian_certificate_end_seconds{certificate=\"client-port\"} 1090000"), &[(Warning, "certificate")], "TLS listeners on node 1 expires"),
            (|f| f.unused_policies = Ok(vec![UnusedPolicy { warning: "x has no effect".into(), count: 3, examples: vec!["a/b".into()] }]), &[(Warning, "policies")], "x has no effect. It is set on a/b and 2 more"),
            (|f| add_metric(f, "meridian_emptied_namespaces{cluster=\"east\"} 2"), &[(Problem, "failover")], "does not serve 2 protected namespaces"),
            (|f| f.unused_policies = Err("too old".into()), &[(Note, "policies")], "not checked: too old"),
            (|f| add_metric(f, "meridian_failover_fenced{cluster=\"east\",namespace=\"a/b\"} 1"), &[(Problem, "failover")], "a/b is not served"),
            (|f| add_metric(f, "meridian_failover_fenced{namespace=\"a/b\"} 0\nmeridian_failover_voter_connected{voter=\"w\"} 0"), &[(Warning, "failover")], "w is not connected"),
            (|f| add_metric(f, "meridian_failover_eligible_standbys{namespace=\"a/b\"} 0"), &[(Warning, "failover")], "a/b has no standby that may be elected"),
            (|f| add_metric(f, "meridian_failover_eligible_standbys{namespace=\"a/b\"} 0\nmeridian_failover_paused{namespace=\"a/b\"} 1"), &[], ""),
            (|f| add_metric(f, "meridian_failover_rehearsal_failed{namespace=\"a/b\"} 1"), &[(Warning, "failover")], "has failed its rehearsal"),
            (|f| of(f, 2).damaged.push(DamagedTopic { topic: "t".into(), first_loss: base::Loss::new(base::LossKind::Messages, base::LedgerId(7), &(2..4)) }), &[(Problem, "lost-data")], "IDs 7:2 to 7:3"),
            (|f| f.recorded_losses = Ok(vec![RecordedLoss { topic: "t".into(), ranges: 2, recorded_ms: NOW_MS }]), &[(Note, "lost-data")], "t has given up 2 ranges"),
            (|f| f.recorded_losses = Ok(vec![RecordedLoss { topic: "t".into(), ranges: 1, recorded_ms: 0 }]), &[(Note, "lost-data")], "recover t --dry-run"),
            (|f| single_node_with(f, false, 1), &[(Problem, "lag")], "lacks 3 messages"),
            (|f| single_node_with(f, true, 300_000), &[(Warning, "lag")], "5 min old"),
            (|f| single_node_with(f, true, 300), &[], ""),
            (|f| of(f, 3).sampled_ms = (NOW_MS - 3015, NOW_MS - 3005), &[(Warning, "clock")], "node 3 is 3.0 s ahead"),
            (|f| add_metric(f, "meridian_clock_correction_seconds{} 3.2"), &[(Warning, "clock")], "3.0 s off the region's"),
            (|f| add_metric(f, "meridian_clock_correction_seconds{} 0"), &[], ""),
            (|f| of(f, 3).sampled_ms = (NOW_MS - 4000, NOW_MS + 4000), &[], ""),
        ];
        for (inject, expected, expected_text) in rows {
            let mut facts = healthy();
            inject(&mut facts);
            let failing: Vec<Finding> = evaluate(&facts).into_iter().filter(|found| found.level > Level::Ok).collect();
            assert_eq!(failing.iter().map(|found| (found.level, found.code)).collect::<Vec<_>>(), expected, "{failing:?}");
            assert!(failing.iter().flat_map(Finding::lines).collect::<String>().contains(expected_text), "{failing:?}");
        }
    }
}
