//! Routing of the disks' completions and failures, and their state for the admin API.

use super::{Effect, Node, Output};
use api::stats::{DiskState, DiskStats};
use base::Now;
use bookie::disk::{AppendId, DiskEvent, Placement};
use bookie::{Damage, DiskId, DiskInput, DiskOutput, DiskSet, DiskSetEffect, DiskStatus};

/// Append responses passed to the broker at once; few enough that their work stays in the CPU cache.
const BATCH_APPENDS_MAX: usize = 128;

pub(super) fn handle(node: &mut Node, now: Now, input: DiskInput, out: &mut Vec<Output>) {
    match input {
        DiskInput::Event { disk, event: DiskEvent::Appended { done } } => handle_appended(node, now, disk, &done, out),
        DiskInput::Event { disk, event } => {
            let is_space = matches!(event, DiskEvent::Space { .. });
            node.with_bookie(|bookie, fx| bookie.handle_disk(now, disk, event, fx));
            if is_space {
                report_usage(node, now);
            }
        }
        // No other node can refill the ledgers, and a restart may find the disk intact.
        DiskInput::Failed { disk } if node.view().is_none_or(|view| view.bookies().count() < 2) => {
            out.push(Output::Disk(DiskOutput::Stop { disk }));
        }
        DiskInput::Failed { disk } => {
            node.with_bookie(|bookie, fx| bookie.handle_failure(now, disk, fx));
            report_usage(node, now);
        }
    }
}

fn handle_appended(node: &mut Node, now: Now, disk: DiskId, done: &[(AppendId, Placement)], out: &mut Vec<Output>) {
    for batch in done.chunks(BATCH_APPENDS_MAX) {
        node.bookie.handle_disk(now, disk, DiskEvent::Appended { done: batch.to_vec() }, &mut node.bookie_fx);
        // This shard's own responses skip the queue of effects, which would pass them to the broker one by one.
        let mut own = Vec::with_capacity(batch.len());
        for effect in node.bookie_fx.drain() {
            match effect {
                DiskSetEffect::Respond { to, response } if to == node.id => own.push((to, response)),
                other => node.effects.push_back(Effect::Bookie(other)),
            }
        }
        node.route_bookie_responses(now, own);
        node.route(now, out);
    }
}

fn report_usage(node: &mut Node, now: Now) {
    let Some((used, capacity)) = node.bookie.usage() else { return };
    let is_report_due = node.broker.set_disk_usage(now, used, capacity);
    if is_report_due {
        node.balancer.report_now();
    }
    node.queue_broker_effects();
}

pub(super) fn stats(node: &Node) -> Vec<DiskStats> {
    let describe = |DiskStatus { id, path, stats }: DiskStatus<'_>| {
        let own = stats.unwrap_or_default();
        DiskStats {
            id: (!id.is_empty()).then(|| id.to_owned()),
            path: path.to_owned(),
            state: match stats {
                None => DiskState::Failed,
                Some(_) if own.read_only => DiskState::Full,
                Some(_) => DiskState::Online,
            },
            free_bytes: own.free_bytes,
            size_bytes: own.total_bytes,
            ledgers: own.ledgers,
            pending_bytes: own.pending_bytes,
            written_bytes: own.bytes_added_total,
            read_bytes: own.bytes_read_total,
        }
    };
    node.bookie.status().filter(|_| node.broker.core().node_role().stores()).map(describe).collect()
}

pub(super) fn damage_alarm(disks: &DiskSet, disk: DiskId, damage: &Damage) -> Output {
    let labelled = disks.status().nth(disk.0).filter(|disk| !disk.id.is_empty());
    let place = labelled.map(|disk| format!("{}: ", disk.path)).unwrap_or_default();
    Output::Alarm { text: format!("{place}{damage}; it will be written again from another replica, if there is one") }
}
