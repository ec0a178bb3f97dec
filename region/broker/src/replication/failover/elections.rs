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
        let reported = std::mem::take(&mut env.core.failover.blocked);
        let Some(voter) = voter else { return self.campaigns.set([]) };
        self.yields_until.retain(|_, until| now < *until);
        let opposed = holder.claims().filter(|(namespace, _)| holder.is_opposed(now, namespace));
        let mut wanted: Vec<_> = opposed.map(|(namespace, claim)| (namespace.clone(), claim.clone())).collect();
        let mut standings = BTreeMap::<&RegionName, CompleteUntil>::new();
        let is_silent = |claim: &Claim| now.since(voter.last_heard(&claim.holder)) >= claim.timeout() / 2;
        for (namespace, claim) in others.iter().filter(|(_, claim)| is_silent(claim)) {
            let heard_at =
                voter.last_heard(&claim.holder).max(self.moved_at.get(namespace).copied().unwrap_or_default());
            let silence = now.since(heard_at);
            let timeout = claim.timeout();
            if silence < timeout / 2 || !claim.voters().contains(&own) {
                continue;
            }
            let is_eligible = claim.auto.is_eligible(&own);
            let is_recent = silence < timeout * TIMEOUTS_MAX;
            for rival in claim.eligible().filter(|rival| is_eligible && is_recent && **rival != own) {
                standings
                    .entry(rival)
                    .or_default()
                    .push((namespace.clone(), self.complete_until.get(namespace).map_or(0, |ms| *ms)));
            }
            let yields = is_recent && self.yields_until.contains_key(namespace);
            if silence >= timeout && (is_eligible || is_recent) && !yields {
                wanted.push((namespace.clone(), claim.clone()));
            }
            // The other voters may have heard the primary somewhat later, and an eligible standby may have waited for a rival.
            let patience = if is_eligible { timeout } else { timeout / 2 };
            let is_member = || env.core.inventory_peers(namespace).next().is_some();
            if silence >= timeout + patience && !yields && is_member() {
                report_blocked(namespace, claim, silence, reported.get(namespace), env);
            }
        }
        standings.into_iter().for_each(|(rival, times)| transport.send(rival, Body::Standing(times)));
        self.campaigns.set(wanted);
        self.ask(transport);
    }

    fn ask(&self, transport: &mut Transport) {
        for voter in self.campaigns.voters() {
            self.campaigns
                .election(voter)
                .into_iter()
                .for_each(|election| transport.send(voter, Body::Election(election)));
        }
    }

    pub(super) fn handle_votes(
        &mut self,
        voter: &RegionName,
        mut votes: Votes,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        for (namespace, claim) in std::mem::take(&mut votes.newer) {
            if env
                .core
                .primary_record(&namespace)
                .and_then(|own| own.running_failover())
                .is_some_and(|own| own.settings.voters.contains(voter))
            {
                let value = serde_json::to_vec(&claim.record()).ok().map(Into::into);
                env.policy_sync.receive_record(&claim.holder, keys::primary_key(&namespace), value, env.core, env.out);
            }
        }
        if self.campaigns.handle_votes(voter, votes) {
            self.ask(transport);
        }
    }

    /// Makes this region the primary of the namespaces whose election it has won.
    pub(super) fn write_results(&self, voter: Option<&Voter>, decisions: &mut Decisions, env: &mut FailoverEnv<'_>) {
        for elected in self.campaigns.elected() {
            let base = elected.base.record();
            let from = elected.base.holder.clone();
            let to = env.core.options.region_name.clone();
            let Some(voter) = voter.filter(|_| env.core.primary_record(elected.namespace) == Some(&base)) else {
                continue;
            };
            let silence = env.now.mono.since(voter.last_heard(&from));
            let names = elected.votes.iter().map(RegionName::as_str).collect::<Vec<_>>().join(", ");
            let text = match from == to {
                true => format!("region {to} stays the primary after a failed election, by the votes of {names}"),
                false => format!(
                    "region {to} takes over from region {from}, which was silent for {}, by the votes of {names}",
                    format_time(silence)
                ),
            };
            let silent_ms = u64::try_from(silence.as_millis()).unwrap_or(u64::MAX);
            let result = ElectionResult { from, to, at_ms: env.now.wall_ms, silent_ms, votes: elected.votes.clone() };
            decisions.write(elected.namespace, &base.elected(elected.term, result), text, env);
        }
    }

    pub(super) fn record_progress(
        &mut self,
        from: &RegionName,
        times: CompleteUntil,
        others: &BTreeMap<NamespaceName, Claim>,
    ) {
        let is_primary = |namespace: &NamespaceName| others.get(namespace).is_some_and(|claim| claim.holder == *from);
        self.complete_until.extend(times.into_iter().filter(|(namespace, _)| is_primary(namespace)));
    }

    /// Of two equal standbys, the one with the first name is chosen.
    pub(super) fn compare_standing(
        &mut self,
        rival: &RegionName,
        times: CompleteUntil,
        others: &BTreeMap<NamespaceName, Claim>,
        env: &FailoverEnv<'_>,
    ) {
        for (namespace, theirs) in times {
            let ours = self.complete_until.get(&namespace).map_or(0, |ms| *ms);
            if let Some(claim) =
                others.get(&namespace).filter(|_| (theirs, &env.core.options.region_name) > (ours, rival))
            {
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
    let reason = claim
        .auto
        .obstacle(own)
        .unwrap_or("no majority votes for it, so the other voters still hear the primary or are unreachable");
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
