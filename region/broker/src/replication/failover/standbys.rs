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
use parity::{Obstacle, format_duration};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{AutoFailoverState, Standby};

/// Barriers per tick that only compare eligible standbys.
const COMPARISONS_MAX: usize = 64;
/// While no record changes, each tick reviews the eligible standbys of this many namespaces, or of a tenth if that is more.
const REVIEWS_PER_TICK: usize = 100;
/// A reason may quote a topic's name, and one frame holds the claims of all namespaces.
const REASON_BYTES_MAX: usize = 400;

/// A standby that blocks the receipts of a topic.
#[derive(Debug)]
struct Suspect {
    topic: TopicName,
    since: Mono,
}

/// What a standby needs after its review.
enum Step {
    Wait,
    Barrier,
    Become(Standby),
}

#[derive(Debug, Default)]
pub(super) struct Standbys {
    /// When each barred standby may be tried again, so that one that cannot keep up blocks receipts rarely.
    retry_at: BTreeMap<(NamespaceName, RegionName), Mono>,
    suspects: BTreeMap<(NamespaceName, RegionName), Suspect>,
    /// The last namespace whose standbys were compared.
    compared: Option<NamespaceName>,
    reviewed_since: Option<Mono>,
    /// The ticks since a record has changed.
    quiet_ticks: usize,
}

pub(super) fn bar(topic: &TopicName, region: &RegionName, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
    let namespace = topic.namespace();
    let state = env.core.own_failover(namespace).and_then(|auto| auto.standbys.get(region));
    // Each topic would otherwise write its own reason.
    if state.is_some_and(Standby::is_barred) {
        return;
    }
    let reason = format!("it has fallen behind on {topic}");
    set_state(namespace, region, Standby::Barred { reason }, decisions, env);
}

/// Makes a standby ineligible that lacks data of a topic. Receipts still wait for it, and no barrier passes while it lacks that data.
pub(super) fn disqualify(topic: &TopicName, region: &RegionName, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
    let namespace = topic.namespace();
    let Some(auto) = env.core.own_failover(namespace).filter(|auto| auto.settings.voters.contains(region)) else {
        return;
    };
    // Only a barrier may lift a bar, and each topic would otherwise write its own reason.
    if auto.standbys.get(region).is_some_and(|state| *state != Standby::Eligible) {
        return;
    }
    let reason = format!("it has diverged, and lacks data of {topic}");
    set_state(namespace, region, Standby::Ineligible { reason }, decisions, env);
}

pub(super) fn ineligible_for(obstacle: &Obstacle) -> Standby {
    Standby::Ineligible { reason: format!("{}; {}", obstacle.what, obstacle.remedy) }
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
    let Some(auto) = env.core.own_failover(namespace) else { return };
    if auto.standbys.get(region) == Some(&state) {
        return;
    }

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

    /// False if the standby has been a suspect since an earlier time.
    pub(super) fn suspect(&mut self, now: Mono, topic: TopicName, region: RegionName) -> bool {
        let key = (topic.namespace().clone(), region);
        let suspect = self.suspects.entry(key).or_insert(Suspect { topic, since: now });
        suspect.since == now
    }

    /// Bars them once a majority has responded to a later renewal. To a primary that can send but not receive, every standby seems
    /// behind, and its bars would leave none to elect.
    pub(super) fn bar_suspects(&mut self, holder: &Holder, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
        for ((namespace, region), suspect) in std::mem::take(&mut self.suspects) {
            let Some(claim) = holder.claim(&namespace) else { continue };
            // The standby may have caught up meanwhile. If not, its topic reports it again.
            if env.now.mono.since(suspect.since) >= claim.timeout() {
                continue;
            }
            let responses = claim.voters().iter().filter(|voter| holder.answered(voter) >= Some(suspect.since)).count();
            if 2 * responses > claim.voters().len() {
                bar(&suspect.topic, &region, decisions, env);
            } else {
                self.suspects.insert((namespace, region), suspect);
            }
        }
    }

    /// Called every `tick`, with the barriers that have passed since the last one.
    pub(super) fn review(
        &mut self,
        tick: Duration,
        passed: &[CatchUp],
        holder: &Holder,
        decisions: &mut Decisions,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        self.retry_at.retain(|(namespace, region), _| env.core.is_barred(namespace, region));
        handle_catch_ups(passed, holder, decisions, transport, env);
        self.review_states(tick, holder, decisions, env);
        self.compare(holder, env);
    }

    fn review_states(&mut self, tick: Duration, holder: &Holder, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
        let now = env.now.mono;
        let witnesses: Vec<_> = env.core.witnesses().cloned().collect();
        let namespaces = holder.claims().size_hint().0;
        let turn_ticks = namespaces.div_ceil(REVIEWS_PER_TICK).clamp(1, TICKS_PER_TIMEOUT as usize);
        let quiet_ticks = self.quiet_ticks;
        self.quiet_ticks += 1;

        let running = holder.claims().filter(|(_, claim)| claim.auto.state == AutoFailoverState::On);
        for (index, (namespace, claim)) in running.enumerate() {
            let reviewed_since = *self.reviewed_since.get_or_insert(now);
            let is_due = quiet_ticks == 0 || (index + quiet_ticks).is_multiple_of(turn_ticks);
            let standbys = claim.voters().iter().filter(|voter| **voter != claim.holder && !witnesses.contains(voter));

            for region in standbys {
                // Renewals are a tick apart, so that much silence is normal.
                // Without any loss, deliveries wait for a silent standby even if no receipt does.
                let settings = &claim.auto.settings;
                let silence_max = if settings.is_lossless() { Some(claim.timeout()) } else { settings.max_loss() };
                let silence = silence_max.and_then(|loss| {
                    silence_of(region, claim, holder, reviewed_since).filter(|silence| *silence > loss + tick)
                });
                // Only a standby that is eligible and responds can wait for its turn.
                if !is_due && silence.is_none() && claim.auto.is_eligible(region) {
                    continue;
                }

                match self.next_step(namespace, claim, region, silence, env) {
                    Step::Wait => (),
                    Step::Become(state) => set_state(namespace, region, state, decisions, env),
                    Step::Barrier => {
                        // A connection is noticed as lost only later, and an idle namespace passes every barrier.
                        let responds = holder.answered(region).is_some_and(|at| now.since(at) <= claim.timeout() / 2);
                        if responds {
                            env.barriers.request_catch_up(namespace, region, now, env.core);
                        }
                    }
                }
            }
        }
    }

    /// `silence` is set if it exceeds the largest loss.
    fn next_step(
        &mut self,
        namespace: &NamespaceName,
        claim: &Claim,
        region: &RegionName,
        silence: Option<Duration>,
        env: &FailoverEnv<'_>,
    ) -> Step {
        let now = env.now.mono;
        let state = claim.auto.standbys.get(region);
        let is_eligible = state == Some(&Standby::Eligible);

        let policies = env.core.directory.namespace(namespace);
        if !policies.is_some_and(|policies| policies.replication_clusters.contains(region)) {
            if is_eligible {
                return Step::Become(Standby::Ineligible {
                    reason: "it no longer replicates the namespace".to_owned(),
                });
            }
            return Step::Wait;
        }

        // Only a barrier lifts a bar, because receipts wait for the standby again from then on.
        if state.is_some_and(Standby::is_barred) {
            let key = (namespace.clone(), region.clone());
            let retry_at = *self.retry_at.entry(key).or_insert_with(|| now + claim.timeout());
            return if silence.is_none() && now >= retry_at { Step::Barrier } else { Step::Wait };
        }
        if let Some(silence) = silence {
            let reason = format!("it has not responded for {}", format_time(silence));
            return Step::Become(Standby::Barred { reason });
        }

        match env.inventories.readiness(now, namespace, region) {
            Some(Err(obstacle)) => Step::Become(ineligible_for(obstacle)),
            Some(Ok(())) if !is_eligible => Step::Barrier,
            Some(Ok(())) | None => Step::Wait,
        }
    }

    /// Measures how complete the standbys are, in the next namespaces that have several to choose from.
    fn compare(&mut self, holder: &Holder, env: &mut FailoverEnv<'_>) {
        let after = self.compared.take();
        let is_next = |namespace: &NamespaceName| after.as_ref().is_none_or(|after| namespace > after);
        let has_choice = |claim: &Claim| claim.eligible().nth(1).is_some();
        let remaining = holder.claims().filter(|(namespace, claim)| has_choice(claim) && is_next(namespace));

        for (index, (namespace, claim)) in remaining.take(COMPARISONS_MAX).enumerate() {
            for region in claim.eligible().filter(|region| env.core.is_region_up(region)) {
                env.barriers.request_catch_up(namespace, region, env.now.mono, env.core);
            }
            // After a page that is not full, the next tick starts from the first namespace.
            if index + 1 == COMPARISONS_MAX {
                self.compared = Some(namespace.clone());
            }
        }
    }
}

/// Advances the standbys that have passed a barrier, and tells each how complete it is.
fn handle_catch_ups(
    catch_ups: &[CatchUp],
    holder: &Holder,
    decisions: &mut Decisions,
    transport: &mut Transport,
    env: &mut FailoverEnv<'_>,
) {
    let mut progress = BTreeMap::<RegionName, CompleteUntil>::new();
    for passed in catch_ups {
        let Some(claim) = holder.claim(&passed.namespace) else { continue };
        // I1: under an earlier record, receipts may not have waited for the standby.
        if claim.auto.revision != passed.revision {
            continue;
        }
        advance(passed, claim, decisions, env);

        // The most complete standby is elected. One with warnings must be ahead of the others by a time-out.
        let has_warnings = env.inventories.has_warnings(&passed.namespace, &passed.region);
        let handicap_ms = if has_warnings { claim.auto.settings.timeout_ms } else { 0 };
        let complete_until = passed.began.wall_ms.saturating_sub(handicap_ms);
        progress.entry(passed.region.clone()).or_default().push((passed.namespace.clone(), complete_until));
    }
    for (region, times) in progress {
        transport.send(&region, Body::Progress(times));
    }
}

/// Takes a standby's next step after a barrier (I1).
fn advance(passed: &CatchUp, claim: &Claim, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
    let CatchUp { namespace, region, took, .. } = passed;
    let lag_max = claim.auto.settings.max_loss().unwrap_or(Duration::MAX).min(claim.timeout()) / 2;
    let next = match claim.auto.standbys.get(region) {
        Some(Standby::Eligible) => return,
        Some(Standby::Barred { .. }) => {
            // Receipts would wait for a slow standby, until it is barred again.
            if *took > lag_max {
                return;
            }
            Standby::Ineligible { reason: "it is catching up".to_owned() }
        }
        Some(Standby::Ineligible { .. }) | None if passed.is_partial => return,
        Some(Standby::Ineligible { .. }) | None => {
            // A barrier covers only messages; the inventories show the rest.
            if !matches!(env.inventories.readiness(env.now.mono, namespace, region), Some(Ok(()))) {
                return;
            }
            Standby::Eligible
        }
    };
    set_state(namespace, region, next, decisions, env);
}

pub(super) fn format_time(time: Duration) -> String {
    format_duration(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}
