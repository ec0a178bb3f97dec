//! Checks that a ready verdict implies an election, and takes primaries away for that (ADR 0065, section 8).
//!
//! **Invariants** checked
//! - V1  if the primary has a ready verdict on a standby, and then only the primary fails, another region is elected within two
//!   time-outs. Any other fault before the election ends the check.
//!
//! **Out of scope**  That an election with a largest loss of 0 loses nothing: the checks of the clients' history require that.

use super::World;
use super::geo_faults::Isolation;
use crate::apps::Drill;
use crate::history::operations::Action;
use crate::history::scale::Path;
use crate::options::NAMESPACE;
use crate::queue::{MS, SECOND, Time};
use crate::region::Region;
use base::NamespaceName;
use parity::Verdict;

/// How long a region of several nodes may take to replace a failed gateway, after it has a metadata leader.
const GATEWAY_WITHIN: Time = 2 * SECOND;

/// An election that must happen.
#[derive(Clone, Copy, Debug)]
pub(super) struct Promise {
    primary: usize,
    term: u64,
    since: Time,
    deadline: Time,
}

#[derive(Debug, Default)]
pub(super) struct Verdicts {
    pub(super) promise: Option<Promise>,
    /// Until when the last fault may have an effect that is not visible in the world's state.
    disturbed_until: Time,
}

impl World {
    /// Called for every fault, with the time of its last direct effect.
    pub(super) fn record_disturbance(&mut self, until: Time) {
        let settling = if self.options.nodes > 1 { GATEWAY_WITHIN + self.options.cluster.watch_lag } else { 0 };
        let verdicts = &mut self.operators.verdicts;
        verdicts.promise = None;
        verdicts.disturbed_until = verdicts.disturbed_until.max(until + settling);
    }

    /// Whether all voters run, have their ballots and are connected.
    fn is_healthy(&self) -> bool {
        let is_running = |index: usize| {
            let host = &self.hosts[index];
            let mut shards = host.process.iter().flat_map(|process| &process.shards);
            host.is_awake() && shards.all(|shard| !shard.is_stalled) && self.reaches_metadata(index)
        };
        self.now >= self.operators.verdicts.disturbed_until
            && self.operators.are_idle()
            && (0..self.hosts.len()).all(is_running)
            && !self.peers.has_cuts()
            && self.links.iter().all(|link| link.lane > 0 || link.is_clear(self.now))
            && self.regions.iter().all(|region| region.has_ballot() && !region.is_emptied())
    }

    /// What the admin API of each node of a primary region reports now.
    pub(super) fn verdicts_in(&self, region: usize) -> Vec<Verdict> {
        let namespace = NamespaceName::new(NAMESPACE.0, NAMESPACE.1).expect("a valid name");
        let record = self.regions[region].primary_record();
        let mut verdicts = Vec::new();
        for host in self.hosts.iter().filter(|host| host.region == region) {
            let Some(process) = &host.process else { continue };
            let core = process.shards[0].node.broker().core();
            // A node that lags behind its metadata may not know of a bar.
            if core.is_primary_of(&namespace) && core.primary_record(&namespace) == Some(&record) {
                let now = host.clocks(process.started, self.now);
                verdicts.extend(core.verdicts(now.mono, &core.region_inventory(now), &namespace));
            }
        }
        verdicts
    }

    /// The election that must follow if this region fails now.
    pub(super) fn promised_election(&self, region: usize) -> Option<Promise> {
        let timeout = self.options.geo.primary.auto_failover?.timeout_ms * MS;
        let record = self.regions[region].primary_record();
        let is_newest = |other: &Region| {
            let theirs = other.primary_record();
            (theirs.term, theirs.step) <= (record.term, record.step)
        };
        let is_promised = self.is_healthy()
            && self.regions.iter().all(is_newest)
            && self.verdicts_in(region).iter().any(crate::apps::is_ready);
        let deadline = self.now + 2 * timeout + self.options.cluster.watch_lag;
        is_promised.then_some(Promise { primary: region, term: record.term, since: self.now, deadline })
    }

    /// V1
    pub(super) fn check_promise(&mut self) {
        let Some(Promise { primary, term, since, deadline }) = self.operators.verdicts.promise else { return };
        let is_elected = |(index, region): (usize, &Region)| {
            let record = region.primary_record();
            index != primary && record.term > term && record.home.as_ref() == Some(&region.name)
        };
        let waited_ms = (self.now - since) / MS;
        if self.regions.iter().enumerate().any(is_elected) {
            self.operators.verdicts.promise = None;
            self.history.scale.reached.insert(Path::PromisedElection);
            self.trace.record(self.now, format_args!("the promised election took {waited_ms} ms"));
        } else if self.now > deadline {
            let text =
                format!("V1: region {primary} failed with a ready verdict, and has no successor after {waited_ms} ms");
            self.history.scale.verdict_violation = Some(text);
            self.phase = super::Phase::Over;
        }
    }

    /// Whether the clients go on only for the drills, so that nothing else may cause a fault.
    pub(super) fn awaits_drills(&self) -> bool {
        matches!(self.phase, super::Phase::Faults { until } if self.now >= until) && self.apps.has_drills()
    }

    /// Does nothing unless the primary could fail now with the promise of an election.
    pub(super) fn begin_drill(&mut self, drill: Drill) {
        let Some(app) = self.apps.app().cloned() else { return };
        let Some(primary) = app.primary() else { return };
        let Some(promise) = self.promised_election(primary) else { return };
        self.trace.record(self.now, format_args!("drill {drill:?}"));
        app.shared().drill_ends_at = Some(promise.deadline);
        let failed = match drill {
            Drill::IsolatePrimary => {
                let kinds = [Isolation::Outage, Isolation::Pause, Isolation::Cut];
                let kind = self.rng.nemesis.pick(&kinds).copied().unwrap_or(Isolation::Cut);
                let for_time = promise.deadline - self.now + self.rng.nemesis.range(200 * MS, SECOND);
                self.isolate_region(primary, kind, for_time);
                primary
            }
            Drill::Destroy { region } => {
                self.record_disturbance(self.now);
                let mut operations = app.operations();
                let operation = operations.begin(Action::Destroy { region }, self.step, self.now);
                operations.list[operation].end(self.step, self.now);
                operations.first_node_fault_step.get_or_insert(self.step);
                drop(operations);
                self.stop_region(region);
                region
            }
        };
        self.operators.verdicts.promise = (failed == primary).then_some(promise);
    }
}
