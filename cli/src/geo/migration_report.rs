//! Text and JSON output of switchover, failover and failback.

use crate::template::rfc3339;
use base::{NamespaceName, RegionName};
use client::clock;
use client::exit::Failure;
use client::geo::migration::MoveObserver;
use client::geo::migration::MoveReport;
use parity::{MoveBlocker, MoveKind, MoveOutcome, MovePlan, MoveProgress, PossibleLoss, format_duration, pluralize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use term::paint;

/// Topics whose last entry the text output shows; JSON has all.
const TOPICS_SHOWN: usize = 10;

/// The results of all namespaces so far.
pub(super) struct MoveTally {
    plan: MovePlan,
    is_json: bool,
    expected: usize,
    moved: u64,
    already_there: u64,
    skipped: u64,
    blocked: u64,
    longest_pause: Duration,
    /// The first namespace that could not move, and why.
    first: Option<(NamespaceName, String)>,
    in_progress: BTreeMap<NamespaceName, MoveProgress>,
    /// By lost region: when it was last heard from, and the last entries received per topic.
    missing: BTreeMap<RegionName, PossibleLoss>,
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// `22:14:03 UTC, 42 s ago`.
fn format_time(at_ms: u64) -> String {
    let text = rfc3339(at_ms);
    let time = text.get(..19).unwrap_or(&text).replace('T', " ");
    format!("{time} UTC, {} ago", format_duration(clock::wall_ms().saturating_sub(at_ms)))
}

impl MoveObserver for MoveTally {
    fn expect(&mut self, namespaces: usize) {
        self.expected = namespaces;
    }

    fn record_progress(&mut self, namespace: NamespaceName, progress: MoveProgress) {
        self.in_progress.insert(namespace, progress);
    }

    /// Updates the status line on a terminal.
    fn tick(&mut self) {
        if self.is_json || !term::is_terminal() {
            return;
        }
        let done = self.moved + self.already_there + self.skipped + self.blocked;
        let mut line = format!("{done} of {}", pluralize(self.expected as u64, "namespace"));
        if let Some((namespace, progress)) = self.in_progress.first_key_value() {
            line += &format!("; {namespace}: {}", progress.step);
            if !progress.waits_for.is_empty() {
                line += &format!(", waits for {}", progress.waits_for);
            }
        }
        term::status_line(&line.chars().take(150).collect::<String>());
    }

    fn record_result(
        &mut self,
        namespace: &NamespaceName,
        report: Result<Option<MoveReport>, Failure>,
    ) -> Result<(), Failure> {
        self.in_progress.remove(namespace);
        let report = match report {
            Ok(Some(report)) => report,
            Ok(None) => {
                self.skipped += 1;
                return Ok(());
            }
            Err(failure) => {
                let region = self.plan.to.clone();
                let outcome =
                    MoveOutcome::Rejected(MoveBlocker::Rejected { region, reason: failure.reason().to_owned() });
                MoveReport { outcome, warnings: Vec::new() }
            }
        };
        self.count(namespace, &report.outcome);
        if self.is_json {
            return term::output(&to_json(namespace, &report).to_string());
        }
        if term::is_terminal() {
            term::status_line("");
        }
        let warnings = report.warnings.iter().map(|warning| format!("  {} {warning}", paint("33", "warning:")));
        self.lines(namespace, &report.outcome).into_iter().chain(warnings).try_for_each(|line| term::output(&line))
    }
}

impl MoveTally {
    pub(super) fn new(plan: MovePlan, is_json: bool) -> Self {
        Self {
            plan,
            is_json,
            expected: 0,
            moved: 0,
            already_there: 0,
            skipped: 0,
            blocked: 0,
            longest_pause: Duration::ZERO,
            first: None,
            in_progress: BTreeMap::new(),
            missing: BTreeMap::new(),
        }
    }

    fn count(&mut self, namespace: &NamespaceName, outcome: &MoveOutcome) {
        let stays =
            |obstacle: &MoveBlocker| (namespace.clone(), format!("{obstacle}\n  what to do: {}", obstacle.remedy()));
        let missing = match outcome {
            MoveOutcome::Moved { pause, missing, .. } => {
                self.moved += 1;
                self.longest_pause = self.longest_pause.max(*pause);
                missing
            }
            MoveOutcome::AlreadyPrimary { .. } => return self.already_there += 1,
            MoveOutcome::Rejected(obstacle) => {
                self.blocked += 1;
                self.first.get_or_insert_with(|| stays(obstacle));
                return;
            }
            MoveOutcome::DryRun { blockers, missing, .. } => {
                match blockers.first() {
                    Some(obstacle) => {
                        self.blocked += 1;
                        self.first.get_or_insert_with(|| stays(obstacle));
                    }
                    None => self.moved += 1,
                }
                missing
            }
        };
        for one in missing {
            let known = self
                .missing
                .entry(one.from.clone())
                .or_insert_with(|| PossibleLoss { topics: Vec::new(), ..one.clone() });
            known.since_ms = known.since_ms.max(one.since_ms);
            known.topics.extend(one.topics.iter().cloned());
        }
    }

    fn lines(&self, namespace: &NamespaceName, outcome: &MoveOutcome) -> Vec<String> {
        let to = &self.plan.to;
        let route = |from: &Option<RegionName>| match from {
            Some(from) => format!("{from} -> {to}"),
            None => format!("to {to}"),
        };
        match outcome {
            MoveOutcome::Moved { from, pause, redelivered, accepted, verification, .. } => {
                let mut line = format!("{}    {namespace}  {}", paint("32", "moved"), route(from));
                if !pause.is_zero() {
                    line += &format!(", unavailable for {} ms", millis(*pause));
                }
                if *redelivered > 0 {
                    line += &format!(", {} delivered again", pluralize(*redelivered, "message"));
                }
                line += &verification.as_ref().map(|verification| format!("; {verification}")).unwrap_or_default();
                let accepted = accepted.iter().map(|obstacle| format!("  accepted: {obstacle}"));
                std::iter::once(line).chain(accepted).collect()
            }
            MoveOutcome::AlreadyPrimary { by, since_ms, verification } => {
                let since = since_ms.map(|since| format!(" since {}", format_time(since))).unwrap_or_default();
                let by = if by.is_empty() { String::new() } else { format!(", by role {by}") };
                let verification =
                    verification.as_ref().map(|verification| format!("; {verification}")).unwrap_or_default();
                vec![format!("{}    {namespace}  primary region {to}{since}{by}{verification}", paint("32", "there"))]
            }
            MoveOutcome::Rejected(obstacle) => {
                vec![
                    format!("{}    {namespace}  {obstacle}", paint("31", "stays")),
                    format!("  what to do: {}", obstacle.remedy()),
                ]
            }
            MoveOutcome::DryRun { from, steps, blockers, .. } => {
                let mut lines = vec![format!("{}    {namespace}  {}", paint("36", "would"), route(from))];
                lines.extend(steps.iter().enumerate().map(|(at, step)| format!("  {}. {step}", at + 1)));
                for obstacle in blockers {
                    lines.push(format!("  {} {obstacle}", paint("31", "blocked by:")));
                    lines.push(format!("    what to do: {}", obstacle.remedy()));
                }
                lines
            }
        }
    }

    /// Prints what may be missing and the summary.
    pub(super) fn finish(&self, took: Duration) -> Result<(), Failure> {
        if !self.is_json {
            if term::is_terminal() {
                term::status_line("");
            }
            self.missing.values().flat_map(missing_lines).try_for_each(|line| term::output(&line))?;
            term::output(&self.summary(took))?;
        }
        let Some((namespace, reason)) = &self.first else { return Ok(()) };
        let all = pluralize(self.moved + self.already_there + self.blocked, "namespace");
        let reason = if self.is_json { format!(": {reason}") } else { ", see above".to_owned() };
        Err(Failure::refused(format!("{} of {all} cannot move now, first {namespace}{reason}", self.blocked)))
    }

    fn summary(&self, took: Duration) -> String {
        let to = &self.plan.to;
        let mut parts = vec![match self.plan.is_dry_run {
            true => format!("Nothing was changed. {} would move to {to}", pluralize(self.moved, "namespace")),
            false => {
                format!("{} moved to {to} in {}", pluralize(self.moved, "namespace"), format_duration(millis(took)))
            }
        }];
        if self.plan.kind != MoveKind::Failover && self.moved > 0 && !self.plan.is_dry_run {
            parts.push(format!("unavailable for {} ms at most", millis(self.longest_pause)));
        }
        if self.already_there > 0 {
            parts.push(format!("{} there already", self.already_there));
        }
        if self.skipped > 0 {
            parts.push(format!("{} not replicated between regions", self.skipped));
        }
        parts.join(", ")
    }
}

/// Describes the data that may exist only in a lost region.
fn missing_lines(missing: &PossibleLoss) -> Vec<String> {
    let from = &missing.from;
    let mut lines = vec![match missing.since_ms {
        Some(since) => format!(
            "No message has arrived from region {from} since {}. Messages and acknowledgements that were not replicated by then are missing \
             until {from} is back; they are not discarded.",
            format_time(since)
        ),
        None => format!(
            "Region {from} is unreachable, and the time of the last contact is unknown. Messages that only {from} has are missing until it is back."
        ),
    }];
    let mut topics: Vec<_> = missing.topics.iter().collect();
    topics.sort_by_key(|(_, _, stored_ms)| std::cmp::Reverse(*stored_ms));
    for (topic, up_to, stored_ms) in topics.iter().take(TOPICS_SHOWN) {
        let last = match (up_to, stored_ms) {
            (Some(up_to), Some(at)) => format!("{up_to}, stored at {}", format_time(*at)),
            (Some(up_to), None) => up_to.clone(),
            (None, _) => "none".to_owned(),
        };
        lines.push(format!("  {topic}: the last entry is {last}"));
    }
    let more = topics.len().saturating_sub(TOPICS_SHOWN);
    if more > 0 {
        lines.push(format!("  … and {}: --json names all", pluralize(more as u64, "more topic")));
    }
    lines
}

fn missing_json(missing: &[PossibleLoss]) -> Value {
    let topic = |(topic, up_to, stored_ms): &(String, Option<String>, Option<u64>)| json!({ "topic": topic, "upTo": up_to, "storedMs": stored_ms });
    let one = |one: &PossibleLoss| {
        json!({
            "region": one.from,
            "lastHeardMs": one.since_ms,
            "topics": one.topics.iter().map(topic).collect::<Vec<_>>(),
        })
    };
    missing.iter().map(one).collect()
}

pub(super) fn to_json(namespace: &NamespaceName, MoveReport { outcome, warnings }: &MoveReport) -> Value {
    let obstacle = |obstacle: &MoveBlocker| json!({ "what": obstacle.to_string(), "advice": obstacle.remedy() });
    let obstacles = |list: &[MoveBlocker]| list.iter().map(obstacle).collect::<Vec<_>>();
    let mut value = match outcome {
        MoveOutcome::Moved { from, pause, redelivered, missing, accepted, verification } => json!({
            "outcome": "moved",
            "from": from,
            "pauseMs": millis(*pause),
            "redelivered": redelivered,
            "missing": missing_json(missing),
            "accepted": obstacles(accepted),
            "proof": verification,
        }),
        MoveOutcome::AlreadyPrimary { by, since_ms, verification } => {
            json!({ "outcome": "there", "by": by, "sinceMs": since_ms, "proof": verification })
        }
        MoveOutcome::Rejected(found) => json!({ "outcome": "stays", "obstacle": obstacle(found) }),
        MoveOutcome::DryRun { from, steps, blockers: found, missing } => json!({
            "outcome": "would",
            "from": from,
            "steps": steps,
            "obstacles": obstacles(found),
            "missing": missing_json(missing),
        }),
    };
    value["namespace"] = json!(namespace);
    value["warnings"] = json!(warnings);
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(kind: MoveKind) -> MoveTally {
        let to = RegionName::parse("west").unwrap();
        let pause_max = Duration::from_secs(2);
        MoveTally::new(
            MovePlan { kind, to, is_dry_run: false, accepts_loss: false, redelivers: false, pause_max },
            false,
        )
    }

    #[test]
    fn failover_reports_since_when_messages_may_be_missing() {
        let from = RegionName::parse("east").unwrap();
        let topics = vec![("persistent://acme/orders/t".to_owned(), Some("7:41".to_owned()), None)];
        let missing = vec![PossibleLoss { from: from.clone(), since_ms: Some(clock::wall_ms() - 42_000), topics }];
        let pause = Duration::ZERO;
        let accepted = Vec::new();
        let outcome =
            MoveOutcome::Moved { from: Some(from), pause, redelivered: 0, missing, accepted, verification: None };
        let mut tally = tally(MoveKind::Failover);
        let namespace = NamespaceName::parse("acme/orders").unwrap();
        let report = MoveReport { outcome: outcome.clone(), warnings: Vec::new() };
        tally.record_result(&namespace, Ok(Some(report.clone()))).unwrap();
        let lines: Vec<String> = tally.missing.values().flat_map(missing_lines).collect();
        assert!(lines[0].contains("region east since 20") && lines[0].contains("UTC, 42 s ago"), "{}", lines[0]);
        assert_eq!(lines[1], "  persistent://acme/orders/t: the last entry is 7:41");
        assert_eq!(tally.lines(&namespace, &outcome), ["moved    acme/orders  east -> west"]);
        assert!(tally.finish(Duration::ZERO).is_ok());
        assert_eq!(to_json(&namespace, &report)["missing"][0]["topics"][0]["upTo"], "7:41");
    }

    #[test]
    fn a_blocked_namespace_is_reported_with_a_remedy_and_fails_the_command() {
        let mut tally = tally(MoveKind::Switchover);
        let namespace = NamespaceName::parse("acme/orders").unwrap();
        tally.is_json = true;
        let to = RegionName::parse("west").unwrap();
        let outcome = MoveOutcome::Rejected(MoveBlocker::NotReplicated { to });
        tally.record_result(&namespace, Ok(Some(MoveReport { outcome, warnings: Vec::new() }))).unwrap();
        let failure = tally.finish(Duration::ZERO).unwrap_err();
        for part in ["1 of 1 namespace", "acme/orders: it is not replicated to region west", "what to do: "] {
            assert!(failure.reason().contains(part), "{failure}");
        }
    }
}
