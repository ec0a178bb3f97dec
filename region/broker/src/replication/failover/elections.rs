//! This region's campaigns to replace silent primaries, on its gateway.
//!
//! Standbys that miss the primary tell each other how complete they are, and all but the best one wait. That only chooses among the
//! eligible ones: safety does not depend on it.

use super::FailoverEnv;
use super::decisions::{Decisions, report};
use super::standbys::format_time;
use super::transport::Transport;
use crate::broker_message::failover::{Body, CompleteUntil};
use auth::AuditResult;
use base::{Mono, NamespaceName, RegionName};
use lease::{Campaigns, Claim, Holder, Voter, Votes};
use parity::Verdict;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{ElectionResult, keys};

/// After this many time-outs of silence, no standby waits for a better one, and an ineligible one stops asking for a newer record.
const TIMEOUTS_MAX: u32 = 3;

#[derive(Debug, Default)]
pub(super) struct Elections {
    campaigns: Campaigns,
    /// What each namespace's primary has last reported of this region.
    complete_until: BTreeMap<NamespaceName, u64>,
    /// Until when a more complete standby counts as present.
    yields_until: BTreeMap<NamespaceName, Mono>,
    /// When each namespace got its primary, whose silence before that does not count.
    moved_at: BTreeMap<NamespaceName, Mono>,
}

impl Elections {
    pub(super) fn record_move(&mut self, now: Mono, namespace: &NamespaceName) {
        self.moved_at.insert(namespace.clone(), now);
    }

    /// No other region claims the namespace any longer.
    pub(super) fn forget(&mut self, namespace: &NamespaceName) {
        self.moved_at.remove(namespace);
        self.complete_until.remove(namespace);
    }

    /// Called every tick. `voter` is `None` unless this shard is the region's voter.
    pub(super) fn review(
        &mut self,
        voter: Option<&Voter>,
        others: &BTreeMap<NamespaceName, Claim>,
        holder: &Holder,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        let now = env.now.mono;
        let own = env.core.options.region_name.clone();
        // `report_blocked` adds again those that are still blocked.
        let reported = std::mem::take(&mut env.core.failover.blocked);
        let Some(voter) = voter else { return self.campaigns.set([]) };
        self.yields_until.retain(|_, until| now < *until);

        // A primary campaigns too, to get back the voters of a failed election.
        let mut wanted = Vec::new();
        for (namespace, claim) in holder.claims() {
            if holder.is_opposed(now, namespace) {
                wanted.push((namespace.clone(), claim.clone()));
            }
        }

        let mut standings = BTreeMap::<&RegionName, CompleteUntil>::new();
        for (namespace, claim) in others {
            let timeout = claim.timeout();
            let silence = self.silence(now, namespace, claim, voter);
            // The standbys compare themselves from half the time-out on, so that they agree when it ends.
            if silence < timeout / 2 || !claim.voters().contains(&own) {
                continue;
            }
            let is_eligible = claim.auto.is_eligible(&own);
            let is_recent = silence < timeout * TIMEOUTS_MAX;

            if is_eligible && is_recent {
                for rival in claim.eligible().filter(|rival| **rival != own) {
                    standings.entry(rival).or_default().push((namespace.clone(), self.own_progress(namespace)));
                }
            }
            if is_recent && self.yields_until.contains_key(namespace) {
                continue;
            }

            // An ineligible standby gets no vote, but a voter may respond with a newer record that makes it eligible.
            if silence >= timeout && (is_eligible || is_recent) {
                wanted.push((namespace.clone(), claim.clone()));
            }

            // The other voters may have heard the primary somewhat later, and an eligible standby may have waited for a rival.
            let patience = if is_eligible { timeout } else { timeout / 2 };
            if silence >= timeout + patience && env.core.inventory_peers(namespace).next().is_some() {
                report_blocked(namespace, claim, silence, reported.get(namespace), env);
            }
        }

        for (rival, times) in standings {
            transport.send(rival, Body::Standing(times));
        }
        self.campaigns.set(wanted);
        self.request_votes(transport);
    }

    /// How long this region's voter has not heard the primary of a namespace, or has heard it resign.
    fn silence(&self, now: Mono, namespace: &NamespaceName, claim: &Claim, voter: &Voter) -> Duration {
        let moved_at = self.moved_at.get(namespace).copied().unwrap_or_default();
        now.since(voter.absent_since(now, namespace, &claim.holder).max(moved_at))
    }

    /// A standby without a report ranks below all others.
    fn own_progress(&self, namespace: &NamespaceName) -> u64 {
        self.complete_until.get(namespace).copied().unwrap_or(0)
    }

    fn request_votes(&self, transport: &mut Transport) {
        for voter in self.campaigns.voters() {
            if let Some(election) = self.campaigns.election(voter) {
                transport.send(voter, Body::Election(election));
            }
        }
    }

    pub(super) fn handle_votes(
        &mut self,
        voter: &RegionName,
        mut votes: Votes,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        for (namespace, newer) in std::mem::take(&mut votes.newer) {
            // Only a voter of the namespace may pass on a record in its primary's name.
            let running = env.core.primary_record(&namespace).and_then(|record| record.running_failover());
            if !running.is_some_and(|auto| auto.settings.voters.contains(voter)) {
                continue;
            }
            let value = serde_json::to_vec(&newer.record()).ok().map(Into::into);
            env.policy_sync.receive_record(&newer.holder, keys::primary_key(&namespace), value, env.core, env.out);
        }

        // The vote follows its pre-vote at once, without waiting for the next tick.
        let has_advanced = self.campaigns.handle_votes(voter, votes);
        if has_advanced {
            self.request_votes(transport);
        }
    }

    /// Makes this region the primary of the namespaces whose election it has won.
    pub(super) fn write_results(&self, voter: Option<&Voter>, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
        let Some(voter) = voter else { return };
        for elected in self.campaigns.elected() {
            // The votes were for the successor of this record, and of no other.
            let base = elected.base.record();
            if env.core.primary_record(elected.namespace) != Some(&base) {
                continue;
            }

            let from = elected.base.holder.clone();
            let to = env.core.options.region_name.clone();
            let silence = env.now.mono.since(voter.last_heard(&from));
            let names = elected.votes.iter().map(RegionName::as_str).collect::<Vec<_>>().join(", ");
            let text = if from == to {
                format!("region {to} stays the primary after a failed election, by the votes of {names}")
            } else if voter.resigned_since(env.now.mono, elected.namespace, &from).is_some() {
                format!(
                    "region {to} takes over from region {from}, which cannot store or has lost its data, by the votes of {names}"
                )
            } else {
                let silence = format_time(silence);
                format!(
                    "region {to} takes over from region {from}, which was silent for {silence}, by the votes of {names}"
                )
            };

            let silent_ms = u64::try_from(silence.as_millis()).unwrap_or(u64::MAX);
            let result = ElectionResult { from, to, at_ms: env.now.wall_ms, silent_ms, votes: elected.votes.clone() };
            let record = base.elected(elected.term, result, env.core.options.region);
            decisions.write(elected.namespace, &record, text, env);
        }
    }

    pub(super) fn record_progress(
        &mut self,
        from: &RegionName,
        times: CompleteUntil,
        others: &BTreeMap<NamespaceName, Claim>,
    ) {
        for (namespace, time_ms) in times {
            // The times of a former primary are on another clock.
            if others.get(&namespace).is_some_and(|claim| claim.holder == *from) {
                self.complete_until.insert(namespace, time_ms);
            }
        }
    }

    /// Of two equal standbys, the one with the first name is chosen.
    pub(super) fn compare_standing(
        &mut self,
        rival: &RegionName,
        times: CompleteUntil,
        others: &BTreeMap<NamespaceName, Claim>,
        env: &FailoverEnv<'_>,
    ) {
        let own = &env.core.options.region_name;
        for (namespace, theirs) in times {
            let Some(claim) = others.get(&namespace) else { continue };
            let ours = self.own_progress(&namespace);
            let loses_tie = rival < own || base::seeded::is_active("StandbysYieldToEachOther");
            if theirs > ours || (theirs == ours && loses_tie) {
                // The rival repeats its standing every tick, so this ends soon after it fails.
                self.yields_until.insert(namespace, env.now.mono + claim.timeout() / 2);
            }
        }
    }
}

/// Records why this region does not take over. The logs get each reason once.
fn report_blocked(
    namespace: &NamespaceName,
    claim: &Claim,
    silence: Duration,
    reported: Option<&String>,
    env: &mut FailoverEnv<'_>,
) {
    let own = &env.core.options.region_name;
    let primary = &claim.holder;
    let verdict = Verdict::of_record(&claim.auto, own);
    let reason = match verdict.blockers.first() {
        Some(blocker) => &blocker.what,
        None => "no majority votes for it, so the other voters still hear the primary or are unreachable",
    };
    if reported.is_none_or(|reported| reported != reason) {
        let text = format!(
            "region {primary} has been silent for {}, and region {own} does not take over: {reason}. If region {primary} is lost, \
             `meridian geo failover --namespace {namespace} --to {own}` takes over by hand",
            format_time(silence)
        );
        report(namespace, AuditResult::Refused, text, env.out);
    }
    env.core.failover.blocked.insert(namespace.clone(), reason.to_owned());
}
