//! A topic's obstacles to a move: what another region lacks, and what this one has not followed.
//!
//! **Out of scope**  Lasting differences that block every move (`divergence`).
//!
//! **Tests**  `region/broker/src/topic_tests/mirror.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::mirror::{Outstanding, keeps_deleted_records, outstanding};
use crate::replication::links::OutLink;
use crate::replication::links::replicas::{ReplicaState, mirrored_horizon};
use crate::replication::{STALL_REMEDY, STALL_TIME, stall_severity};
use crate::stats::divergence::{needed_after, needed_up_to, undeleted};
use crate::stats::lags::lags;
use crate::summary::replicas::given_up_standby;
use crate::transactions::first_awaited;
use base::{Loss, LossKind, Position, RegionName};
use parity::{Obstacle, Severity, StateKind};
use tenancy::ServiceTopic;

/// The obstacles to a move from here, each with its target.
pub(super) fn missing_in(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    [stalled_links(path, env), stalled_acks(path, env), withheld(path), given_up_standbys(path), hidden(path, env)]
        .concat()
}

/// The obstacles to a move here, each with its source.
pub(super) fn not_followed_from(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let kept =
        [undeleted(env.now, env.core, path), not_followed(path, env), kept_records(path, env), kept_values(path, env)];
    [kept.concat(), given_up(path, env), unknown_replicas(path, env), held_late_messages(path, env)].concat()
}

/// Reported for every other region, which all lack them.
fn held_late_messages(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let held = log.tail_state().held_messages();
    let describe = |from: &RegionName| {
        let messages = parity::pluralize(held, "late message");
        let what = format!("{}: only region {} has {messages}", log.name(), env.core.options.region_name);
        let remedy = "publish or drop them with `meridian geo late`".to_owned();
        (from.clone(), Obstacle::new(StateKind::Messages, Severity::Notice, what, remedy))
    };
    log.settings().remote_regions.iter().filter(|_| held > 0).map(describe).collect()
}

/// The connected regions to which the topic's link makes no progress.
fn stalled_links(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let connected = lags(env.now, path).into_iter().filter(|link| env.core.is_region_up(&link.region));
    let stalled = connected.filter_map(|link| {
        let what = format!("{} is not being replicated to region {}: {}", path.log.name(), link.region, link.error?);
        let obstacle =
            Obstacle::new(StateKind::Messages, Severity::Outage, what, "see `meridian geo status`".to_owned());
        Some((link.region, obstacle.resolving_if(true)))
    });
    stalled.collect()
}

/// The regions whose barrier has held back acknowledgements for long.
fn stalled_acks(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let held = path.replication.replicated.held_since().chain(path.replication.copies.0.standbys.held_since());
    let stalled = held.filter(|(_, since)| *since + STALL_TIME <= env.now.mono);
    let describe = |to: &RegionName| {
        let what = format!("region {to} has not received the acknowledgements of {} for 10 s", path.log.name());
        let obstacle = Obstacle::new(
            StateKind::Subscriptions,
            stall_severity(path.log.name().namespace(), env.core),
            what,
            STALL_REMEDY.to_owned(),
        );
        (to.clone(), obstacle.resolving_if(true))
    };
    stalled.map(|(to, _)| describe(to)).collect()
}

/// The regions that lack needed messages whose producers have restricted their replication.
fn withheld(path: &DataPath) -> Vec<(RegionName, Obstacle)> {
    let topic = path.log.name();
    let is_needed =
        |last| !topic.is_system() && ServiceTopic::of(topic).is_none() && !needed_up_to(Some(last), path).is_zero();
    let is_retained = |last: &Position| *last > path.log.chain().dropped_up_to() && is_needed(*last);
    let describe = |(to, link): (&RegionName, &OutLink)| {
        let last = link.withheld.filter(is_retained)?;
        let what =
            format!("{topic} has messages that their producers have kept from region {to}, the last one at {last}");
        let remedy = "let them be consumed and expire, and publish without disableReplication or a list of clusters";
        Some((to.clone(), Obstacle::new(StateKind::Messages, Severity::Loss, what, remedy.to_owned())))
    };
    path.replication.links.out.iter().filter_map(describe).collect()
}

/// The exact copies for which the topic no longer keeps all that they lack (`replication::copy::retention` I3).
fn given_up_standbys(path: &DataPath) -> Vec<(RegionName, Obstacle)> {
    let given_up = path.replication.links.out.iter().filter(|(_, link)| link.standby.is_given_up);
    given_up.map(|(to, _)| given_up_standby(path.log.name(), to)).collect()
}

/// Entries of incomplete transactions, which the other regions would show.
fn hidden(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let count = path.log.txns().hidden_entries();
    let hidden = log.txns().replicated();
    let may_return = first_awaited(log, env).is_some();
    let last = hidden.hidden().iter().map(|(_, _, last)| *last).max();
    let is_needed = count > 0 && (may_return || !needed_up_to(last, path).is_zero());
    let has_returned = may_return && hidden.hidden().iter().all(|(origin, ..)| env.core.is_region_id_up(*origin));
    let remedy = match may_return {
        true => "start the lost region: they are then delivered as late messages",
        false => "let the topic's earlier messages be consumed and expire, or truncate it",
    };
    let describe = |to: &RegionName| {
        let is_origin = env.core.region_number(to).is_some_and(|number| hidden.has_hidden(number));
        let what = format!(
            "{} hides {count} entries of a lost region's incomplete transactions, which region {to} would show",
            log.name()
        );
        let severity = if is_origin { Severity::Notice } else { Severity::Loss };
        (
            to.clone(),
            Obstacle::new(StateKind::Transactions, severity, what, remedy.to_owned()).resolving_if(has_returned),
        )
    };
    log.settings().remote_regions.iter().filter(|_| is_needed).map(describe).collect()
}

/// The regions that have deleted records which are stored here behind the late ones of a failover.
fn kept_records(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let own = &env.core.options.region_name;
    let reports = path.replication.links.replicas.states().filter(|(from, _)| log.settings().replicates_with(from));
    let describe = |(from, _): (&RegionName, _)| {
        let what = format!(
            "{}: region {from} has deleted records that region {own} stores in another order, and would deliver again",
            log.name()
        );
        let remedy = format!("let consumers read the late records in region {from}, and delete those there too");
        (from.clone(), Obstacle::new(StateKind::Deletions, Severity::Loss, what, remedy).resolving_if(true))
    };
    reports
        .filter(|(from, state)| keeps_deleted_records(from, state.deleted_before, log, env.core))
        .map(describe)
        .collect()
}

/// In a protected namespace, the regions that no longer compact the topic, and so have deleted the values that this one keeps.
fn kept_values(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let own = &env.core.options.region_name;
    let primary = env.core.directory.protected_primary(log.name().namespace());
    let has_stopped = |(from, state): &(&RegionName, &ReplicaState)| Some(*from) == primary && !state.is_compacted;
    let describe = |(from, _): (&RegionName, _)| {
        let what = format!(
            "{} is not compacted in region {from}, and region {own} would deliver its compacted values",
            log.name()
        );
        let remedy = format!("delete its subscription __compaction in region {own}, or compact it in region {from}");
        (from.clone(), Obstacle::new(StateKind::CompactedValues, Severity::Loss, what, remedy).resolving_if(true))
    };
    let has_values = log.settings().policies.storage.compaction_threshold_bytes.is_none()
        && log.copy_role().is_none()
        && mirrored_horizon(log).is_some_and(|last| log.compacted().entries_between(Position::EARLIEST, last) > 0);
    path.replication
        .links
        .replicas
        .states()
        .filter(|_| has_values && !log.name().is_system())
        .filter(has_stopped)
        .map(describe)
        .collect()
}

/// The regions that may still have needed messages whose loss is recorded here (ADR 0063).
fn given_up(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let own = &env.core.options.region_name;
    let is_needed = |loss: &&Loss| match loss.kind {
        LossKind::Messages => {
            // In an exact copy, a loss names an address, and not a position.
            let Some((ledger, entries)) = log.ledger().store().record().lost_positions(loss) else {
                return log.is_compacted();
            };
            let first = Position::new(ledger, entries.start.cast_signed());
            // Another region's compacted log keeps a value after its ledger is gone.
            let is_retained = first > log.chain().dropped_up_to() || log.is_compacted();
            is_retained && needed_after(path).is_some_and(|after| first > after)
        }
        LossKind::CompactedLog => log.is_compacted(),
        LossKind::Cursors
        | LossKind::KeyIndex
        | LossKind::DelayIndex
        | LossKind::DelayEdits
        | LossKind::LateMessages => false,
    };
    let Some(loss) = log.ledger().store().record().losses().iter().find(is_needed) else { return Vec::new() };
    let describe = |from: &RegionName| {
        let what = format!("{}: region {own} has given up {loss}, which region {from} may still have", log.name());
        let mut remedy = "wait until those messages are consumed and have expired".to_owned();
        if log.copy_role().is_some() {
            remedy += &format!("; or run `meridian admin topics delete --force --rebuild` in region {own}");
        } else if log.settings().policies.is_protected {
            remedy += &format!(
                "; or, if region {own} has published none of the topic's messages, run `meridian admin topics delete --force \
                 --rebuild` there"
            );
        }
        (from.clone(), Obstacle::new(StateKind::Messages, Severity::Loss, what, remedy))
    };
    log.settings().remote_regions.iter().map(describe).collect()
}

/// The connected regions that may have deleted this replica's messages: the topic has just been loaded, and has no report yet.
fn unknown_replicas(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let is_unknown =
        |region: &&RegionName| env.core.is_region_up(region) && path.replication.links.awaits_response(region);
    let describe = |region: &RegionName| {
        let what = format!("region {region} has not yet reported what it has deleted of {}", path.log.name());
        let obstacle = Obstacle::new(StateKind::Deletions, Severity::Loss, what, "try again in a moment".to_owned());
        (region.clone(), obstacle.resolving_if(true))
    };
    let unknown = path.log.settings().remote_regions.iter().filter(is_unknown);
    unknown.filter(|_| !needed_up_to(None, path).is_zero()).map(describe).collect()
}

/// The operations of other regions that this replica has not performed.
fn not_followed(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let log = &path.log;
    let own = &env.core.options.region_name;
    let topic = log.name();
    let is_protected = log.settings().policies.is_protected;
    let retention = log.settings().policies.storage.retention;
    let keeps_all = retention.ms().is_none() && retention.bytes().is_none();
    let describe = |from: &RegionName, operation: Outstanding| {
        let (kind, done, effect, remedy) = match operation {
            Outstanding::Compact if keeps_all => return None,
            Outstanding::Compact => (
                StateKind::CompactedValues,
                "compacted it",
                "deletes its values",
                "run `meridian admin topics compact`",
            ),
            Outstanding::DeleteBefore(_) => {
                (StateKind::Deletions, "deleted records of it", "would deliver them again", "delete those records")
            }
            Outstanding::RecordTruncation(_) | Outstanding::CompactAgain | Outstanding::DeleteCompaction => {
                return None;
            }
            Outstanding::Truncate(last, _) if needed_up_to(Some(last), path).is_zero() => return None,
            Outstanding::Truncate(..) => {
                let remedy = match is_protected {
                    true => "run `meridian admin topics delete --force --rebuild`",
                    false => "acknowledge those messages, or truncate it",
                };
                (StateKind::Deletions, "truncated it", "would deliver those messages again", remedy)
            }
            // Otherwise this is a divergence.
            Outstanding::Terminate if !is_protected => return None,
            Outstanding::Terminate => {
                (StateKind::Deletions, "terminated it", "would accept producers", "wait for its last messages")
            }
        };
        let what = format!("{topic}: region {from} has {done}, and region {own} {effect}");
        let obstacle = Obstacle::new(kind, Severity::Loss, what, format!("{remedy} in region {own}"));
        Some((from.clone(), obstacle.resolving_if(is_protected)))
    };
    let reports = path.replication.links.replicas.states().filter(|(from, _)| log.settings().replicates_with(from));
    let all = reports
        .flat_map(|(from, state)| outstanding(from, state, log, env.core).into_iter().map(move |one| (from, one)));
    all.filter_map(|(from, operation)| describe(from, operation)).collect()
}
