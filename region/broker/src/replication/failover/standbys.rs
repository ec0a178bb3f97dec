//! Decides on the primary's gateway which standbys may be elected.
//!
//! **States**  barred → ineligible → eligible, each step after a replication barrier. A standby without a state counts as ineligible.
//!
//! **Invariants**
//! - I1  a standby becomes eligible by a barrier that began after every shard had the record that does not bar it. So it has all
//!   earlier messages, and receipts of later ones wait for it as their policy requires.

use super::decisions::Decisions;
use super::transport::Transport;
use super::{FailoverEnv, TICKS_PER_TIMEOUT};
use crate::broker_message::failover::{Body, CompleteUntil};
use crate::replication::barriers::CatchUp;
use base::{Mono, NamespaceName, RegionName, TopicName};
use lease::{Claim, Holder};
use parity::{StateKind, format_duration};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{AutoFailoverState, Standby};

/// Barriers per tick that only compare eligible standbys.
const COMPARISONS_MAX: usize = 64;
/// While no record changes, each tick reviews the eligible standbys of this many namespaces, or of a tenth if that is more.
const REVIEWS_PER_TICK: usize = 100;
/// A reason may quote a topic's name, and one frame holds the claims of all namespaces.
const REASON_BYTES_MAX: usize = 400;

#[derive(Debug, Default)]
pub(super) struct Standbys {
    /// When each barred standby may be tried again, so that one that cannot keep up blocks receipts rarely.
    retry_at: BTreeMap<(NamespaceName, RegionName), Mono>,
    /// The standbys that block the receipts of a topic, and since when that is known.
    suspects: BTreeMap<(NamespaceName, RegionName), (Mono, TopicName)>,
    /// The last namespace whose standbys were compared.
    compared: Option<NamespaceName>,
    reviewed_since: Option<Mono>,
    /// The ticks since a record has changed.
    quiet_ticks: usize,
}

pub(super) fn bar(topic: &TopicName, region: &RegionName, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
    let namespace = topic.namespace();
    let reason = format!("it has fallen behind on {topic}");
    let is_barred =
        env.core.own_failover(namespace).and_then(|auto| auto.standbys.get(region)).is_some_and(Standby::is_barred);
    if !is_barred {
        set_state(namespace, region, Standby::Barred { reason }, decisions, env);
    }
}

fn set_state(
    namespace: &NamespaceName,
    region: &RegionName,
    mut state: Standby,
    decisions: &mut Decisions,
    env: &mut FailoverEnv<'_>,
) {
    if let Standby::Ineligible { reason } | Standby::Barred { reason } = &mut state {
        reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
    }
    let Some(auto) = env.core.own_failover(namespace).filter(|auto| auto.standbys.get(region) != Some(&state)) else {
        return;
    };
    let text = match &state {
        Standby::Eligible => format!("region {region} has caught up, and may be elected"),
        Standby::Ineligible { reason } => format!("region {region} may not be elected: {reason}"),
        Standby::Barred { reason } => {
            format!("region {region} is barred as soon as a majority of the voters has stored that: {reason}")
        }
    };
    decisions.write_change(namespace, auto.with_standby(region, state), text, env);
}

/// How much longer than the other remote voters a standby has been silent. A pause of this node does not count.
fn silence_of(region: &RegionName, claim: &Claim, holder: &Holder, reviewed_since: Mono) -> Option<Duration> {
    let remote = claim.voters().iter().filter(|voter| **voter != claim.holder);
    let newest = remote.filter_map(|voter| holder.answered(voter)).max()?;
    Some(newest.since(holder.answered(region).unwrap_or(reviewed_since)))
}

impl Standbys {
    pub(super) fn handle_change(&mut self) {
        self.quiet_ticks = 0;
    }

    /// False if the standby is a suspect already.
    pub(super) fn suspect(&mut self, now: Mono, topic: TopicName, region: RegionName) -> bool {
        self.suspects.entry((topic.namespace().clone(), region)).or_insert((now, topic)).0 == now
    }

    /// Bars them once a majority has responded to a later renewal. To a primary that can send but not receive, every standby seems
    /// behind, and its bars would leave none to elect.
    pub(super) fn bar_suspects(&mut self, holder: &Holder, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
        self.suspects.retain(|(namespace, region), (since, topic)| {
            let Some(claim) = holder.claim(namespace).filter(|claim| env.now.mono.since(*since) < claim.timeout())
            else {
                return false;
            };
            let responses = claim.voters().iter().filter(|voter| holder.answered(voter) >= Some(*since)).count();
            let hears_majority = 2 * responses > claim.voters().len();
            if hears_majority {
                bar(topic, region, decisions, env);
            }
            !hears_majority
        });
    }

    /// Called every `tick`.
    pub(super) fn review(
        &mut self,
        tick: Duration,
        holder: &Holder,
        (decisions, transport): (&mut Decisions, &mut Transport),
        env: &mut FailoverEnv<'_>,
    ) {
        self.retry_at.retain(|(namespace, region), _| env.core.is_barred(namespace, region));
        let mut progress = BTreeMap::<RegionName, CompleteUntil>::new();
        for passed in env.barriers.take_catch_ups() {
            if let Some(claim) = holder.claim(&passed.namespace).filter(|claim| claim.auto.revision == passed.revision)
            {
                advance(&passed, claim, decisions, env);
                progress.entry(passed.region).or_default().push((passed.namespace, passed.began.wall_ms));
            }
        }
        progress.into_iter().for_each(|(region, times)| transport.send(&region, Body::Progress(times)));
        let turn_ticks = holder.claims().size_hint().0.div_ceil(REVIEWS_PER_TICK).clamp(1, TICKS_PER_TIMEOUT as usize);
        let quiet_ticks = self.quiet_ticks;
        let witnesses = Vec::from_iter(env.core.witnesses().cloned());
        self.quiet_ticks += 1;
        let running = holder.claims().filter(|(_, claim)| claim.auto.state == AutoFailoverState::On);
        for (index, (namespace, claim)) in running.enumerate() {
            let since = *self.reviewed_since.get_or_insert(env.now.mono);
            let is_due = quiet_ticks == 0 || (index + quiet_ticks).is_multiple_of(turn_ticks);
            for region in claim.voters().iter().filter(|voter| **voter != claim.holder && !witnesses.contains(voter)) {
                let limit = claim.auto.settings.max_loss().map(|loss| loss + tick);
                let silence =
                    limit.and_then(|limit| silence_of(region, claim, holder, since).filter(|silence| *silence > limit));
                if !is_due && silence.is_none() && claim.auto.is_eligible(region) {
                    continue;
                }
                // A connection is noticed as lost only later, and an idle namespace passes every barrier.
                let responds = holder.answered(region).is_some_and(|at| env.now.mono.since(at) <= claim.timeout() / 2);
                if self.review_one((namespace, claim), region, silence, decisions, env) && responds {
                    env.barriers.request_catch_up(namespace, region, env.now.mono);
                }
            }
        }
        self.compare(holder, env);
    }

    /// `silence` is set if it exceeds the largest loss. Returns whether a barrier is due.
    fn review_one(
        &mut self,
        (namespace, claim): (&NamespaceName, &Claim),
        region: &RegionName,
        silence: Option<Duration>,
        decisions: &mut Decisions,
        env: &mut FailoverEnv<'_>,
    ) -> bool {
        let now = env.now.mono;
        let state = claim.auto.standbys.get(region);
        let is_member =
            env.core.directory.namespace(namespace).is_some_and(|own| own.replication_clusters.contains(region));
        let next = match (state, silence, env.inventories.readiness(now, namespace, region)) {
            (Some(Standby::Eligible), ..) if !is_member => {
                Standby::Ineligible { reason: "it no longer replicates the namespace".to_owned() }
            }
            _ if !is_member => return false,
            (Some(Standby::Barred { .. }), ..) => {
                let retry_at =
                    self.retry_at.entry((namespace.clone(), region.clone())).or_insert_with(|| now + claim.timeout());
                return silence.is_none() && now >= *retry_at;
            }
            (_, Some(silence), _) => {
                Standby::Barred { reason: format!("it has not responded for {}", format_time(silence)) }
            }
            (.., Some(Err(obstacle))) => {
                // Tenant admins read the record, and must not see the fingerprints of credentials.
                let what = if obstacle.kind == StateKind::Credentials {
                    "it accepts other credentials"
                } else {
                    &obstacle.what
                };
                Standby::Ineligible { reason: format!("{what}; {}", obstacle.remedy) }
            }
            (Some(Standby::Eligible), ..) | (.., None) => return false,
            (.., Some(Ok(()))) => return true,
        };
        set_state(namespace, region, next, decisions, env);
        false
    }

    /// Measures how complete the standbys are, in the next namespaces that have several to choose from.
    fn compare(&mut self, holder: &Holder, env: &mut FailoverEnv<'_>) {
        let after = self.compared.take();
        let is_next = |namespace: &NamespaceName| after.as_ref().is_none_or(|after| namespace > after);
        let all = holder.claims().filter(|(namespace, claim)| claim.eligible().nth(1).is_some() && is_next(namespace));
        for (index, (namespace, claim)) in all.take(COMPARISONS_MAX).enumerate() {
            for region in claim.eligible().filter(|region| env.core.is_region_up(region)) {
                env.barriers.request_catch_up(namespace, region, env.now.mono);
            }
            self.compared = (index + 1 == COMPARISONS_MAX).then(|| namespace.clone());
        }
    }
}

/// Takes a standby's next step after a barrier (I1).
fn advance(passed: &CatchUp, claim: &Claim, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
    let CatchUp { namespace, region, took, .. } = passed;
    let lag_max = claim.auto.settings.max_loss().unwrap_or(Duration::MAX).min(claim.timeout()) / 2;
    let next = match claim.auto.standbys.get(region) {
        Some(Standby::Barred { .. }) if *took <= lag_max => {
            Standby::Ineligible { reason: "it is catching up".to_owned() }
        }
        Some(Standby::Barred { .. } | Standby::Eligible) => return,
        _ if matches!(env.inventories.readiness(env.now.mono, namespace, region), Some(Ok(()))) => Standby::Eligible,
        _ => return,
    };
    set_state(namespace, region, next, decisions, env);
}

pub(super) fn format_time(time: Duration) -> String {
    format_duration(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}
