//! What people and programs read of homes that move.

use crate::clock;
use crate::exit::Failure;
use crate::template::rfc3339;
use crate::term::{self, paint};
use base::{NamespaceName, RegionName};
use parity::{Kind, Missing, Obstacle, Outcome, Plan, Progress, count, span};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// Topics of which people read where they end; programs get all.
const TOPICS_SHOWN: usize = 10;

/// The result for one namespace.
#[derive(Clone, Debug)]
pub(super) struct Report {
    pub(super) outcome: Outcome,
    /// What does not prevent the move, but needs attention afterwards.
    pub(super) warnings: Vec<String>,
}

/// What came of all namespaces so far.
pub(super) struct Tally {
    plan: Plan,
    is_json: bool,
    expected: usize,
    moved: u64,
    there: u64,
    elsewhere: u64,
    stays: u64,
    longest_pause: Duration,
    /// The first that stays, and why.
    first: Option<(NamespaceName, String)>,
    under_way: BTreeMap<NamespaceName, Progress>,
    /// By region, since when nothing was heard of it, and the topics that came last.
    missing: BTreeMap<RegionName, Missing>,
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// `22:14:03 UTC, 42 s ago`.
fn moment(at_ms: u64) -> String {
    let text = rfc3339(at_ms);
    let time = text.get(..19).unwrap_or(&text).replace('T', " ");
    format!("{time} UTC, {} ago", span(clock::wall_ms().saturating_sub(at_ms)))
}

impl Tally {
    pub(super) fn new(plan: Plan, is_json: bool) -> Self {
        Self {
            plan,
            is_json,
            expected: 0,
            moved: 0,
            there: 0,
            elsewhere: 0,
            stays: 0,
            longest_pause: Duration::ZERO,
            first: None,
            under_way: BTreeMap::new(),
            missing: BTreeMap::new(),
        }
    }

    pub(super) fn expect(&mut self, namespaces: usize) {
        self.expected = namespaces;
    }

    /// One of them is on its way.
    pub(super) fn note(&mut self, namespace: NamespaceName, progress: Progress) {
        self.under_way.insert(namespace, progress);
    }

    /// Shows how far it is, where somebody looks at it.
    pub(super) fn show(&self) {
        if self.is_json || !term::is_terminal() {
            return;
        }
        let done = self.moved + self.there + self.elsewhere + self.stays;
        let mut line = format!("{done} of {}", count(self.expected as u64, "namespace"));
        if let Some((namespace, progress)) = self.under_way.first_key_value() {
            line += &format!("; {namespace}: {}", progress.step);
            if !progress.waits_for.is_empty() {
                line += &format!(", waits for {}", progress.waits_for);
            }
        }
        term::status_line(&line.chars().take(150).collect::<String>());
    }

    /// One of them has ended; `None`: it does not concern it.
    pub(super) fn take(
        &mut self,
        namespace: &NamespaceName,
        report: Result<Option<Report>, Failure>,
    ) -> Result<(), Failure> {
        self.under_way.remove(namespace);
        let report = match report {
            Ok(Some(report)) => report,
            Ok(None) => {
                self.elsewhere += 1;
                return Ok(());
            }
            Err(failure) => {
                let region = self.plan.to.clone();
                let outcome = Outcome::Refused(Obstacle::Refused { region, why: failure.reason().to_owned() });
                Report { outcome, warnings: Vec::new() }
            }
        };
        self.count(namespace, &report.outcome);
        if self.is_json {
            return term::answer(&described(namespace, &report).to_string());
        }
        if term::is_terminal() {
            term::status_line("");
        }
        let warnings = report.warnings.iter().map(|warning| format!("  {} {warning}", paint("33", "warning:")));
        self.lines(namespace, &report.outcome).into_iter().chain(warnings).try_for_each(|line| term::answer(&line))
    }

    fn count(&mut self, namespace: &NamespaceName, outcome: &Outcome) {
        let stays =
            |obstacle: &Obstacle| (namespace.clone(), format!("{obstacle}\n  what to do: {}", obstacle.remedy()));
        let missing = match outcome {
            Outcome::Moved { pause, missing, .. } => {
                self.moved += 1;
                self.longest_pause = self.longest_pause.max(*pause);
                missing
            }
            Outcome::Already { .. } => return self.there += 1,
            Outcome::Refused(obstacle) => {
                self.stays += 1;
                self.first.get_or_insert_with(|| stays(obstacle));
                return;
            }
            Outcome::Would { obstacles, missing, .. } => {
                match obstacles.first() {
                    Some(obstacle) => {
                        self.stays += 1;
                        self.first.get_or_insert_with(|| stays(obstacle));
                    }
                    None => self.moved += 1,
                }
                missing
            }
        };
        for one in missing {
            let known =
                self.missing.entry(one.from.clone()).or_insert_with(|| Missing { topics: Vec::new(), ..one.clone() });
            known.since_ms = known.since_ms.max(one.since_ms);
            known.topics.extend(one.topics.iter().cloned());
        }
    }

    fn lines(&self, namespace: &NamespaceName, outcome: &Outcome) -> Vec<String> {
        let to = &self.plan.to;
        let way = |from: &Option<RegionName>| match from {
            Some(from) => format!("{from} -> {to}"),
            None => format!("to {to}"),
        };
        match outcome {
            Outcome::Moved { from, pause, redelivered, accepted, proof, .. } => {
                let mut line = format!("{}    {namespace}  {}", paint("32", "moved"), way(from));
                if !pause.is_zero() {
                    line += &format!(", nobody was served for {} ms", millis(*pause));
                }
                if *redelivered > 0 {
                    line += &format!(", {} delivered again", count(*redelivered, "message"));
                }
                line += &proof.as_ref().map(|proof| format!("; {proof}")).unwrap_or_default();
                let accepted = accepted.iter().map(|obstacle| format!("  accepted: {obstacle}"));
                std::iter::once(line).chain(accepted).collect()
            }
            Outcome::Already { by, since_ms, proof } => {
                let since = since_ms.map(|since| format!(" since {}", moment(since))).unwrap_or_default();
                let by = if by.is_empty() { String::new() } else { format!(", by role {by}") };
                let proof = proof.as_ref().map(|proof| format!("; {proof}")).unwrap_or_default();
                vec![format!("{}    {namespace}  at home in {to}{since}{by}{proof}", paint("32", "there"))]
            }
            Outcome::Refused(obstacle) => {
                vec![
                    format!("{}    {namespace}  {obstacle}", paint("31", "stays")),
                    format!("  what to do: {}", obstacle.remedy()),
                ]
            }
            Outcome::Would { from, steps, obstacles, .. } => {
                let mut lines = vec![format!("{}    {namespace}  {}", paint("36", "would"), way(from))];
                lines.extend(steps.iter().enumerate().map(|(at, step)| format!("  {}. {step}", at + 1)));
                for obstacle in obstacles {
                    lines.push(format!("  {} {obstacle}", paint("31", "in the way:")));
                    lines.push(format!("    what to do: {}", obstacle.remedy()));
                }
                lines
            }
        }
    }

    /// Says what may be missing, and how it ended.
    pub(super) fn end(&self, took: Duration) -> Result<(), Failure> {
        if !self.is_json {
            if term::is_terminal() {
                term::status_line("");
            }
            self.missing.values().flat_map(missing_lines).try_for_each(|line| term::answer(&line))?;
            term::answer(&self.summary(took))?;
        }
        let Some((namespace, why)) = &self.first else { return Ok(()) };
        let all = count(self.moved + self.there + self.stays, "namespace");
        let why = if self.is_json { format!(": {why}") } else { ", as is said above".to_owned() };
        Err(Failure::refused(format!("{} of {all} cannot move now, first {namespace}{why}", self.stays)))
    }

    fn summary(&self, took: Duration) -> String {
        let to = &self.plan.to;
        let mut parts = vec![match self.plan.is_dry {
            true => format!("Nothing was changed. {} would move to {to}", count(self.moved, "namespace")),
            false => format!("{} moved to {to} in {}", count(self.moved, "namespace"), span(millis(took))),
        }];
        if self.plan.kind != Kind::Failover && self.moved > 0 && !self.plan.is_dry {
            parts.push(format!("nobody was served for {} ms at the longest", millis(self.longest_pause)));
        }
        if self.there > 0 {
            parts.push(format!("{} there already", self.there));
        }
        if self.elsewhere > 0 {
            parts.push(format!("{} not replicated between regions", self.elsewhere));
        }
        parts.join(", ")
    }
}

/// What a lost region may have that nobody else has.
fn missing_lines(missing: &Missing) -> Vec<String> {
    let from = &missing.from;
    let mut lines = vec![match missing.since_ms {
        Some(since) => format!(
            "Nothing was heard of region {from} since {}. What was published or acknowledged there and not sent by then is missing \
             until {from} is back; nothing of it is thrown away.",
            moment(since)
        ),
        None => format!(
            "Region {from} does not answer, and nothing says when it was last heard of. What only {from} has is missing until it is back."
        ),
    }];
    let mut topics: Vec<_> = missing.topics.iter().collect();
    topics.sort_by_key(|(_, _, stored_ms)| std::cmp::Reverse(*stored_ms));
    for (topic, up_to, stored_ms) in topics.iter().take(TOPICS_SHOWN) {
        let last = match (up_to, stored_ms) {
            (Some(up_to), Some(at)) => format!("{up_to}, which came at {}", moment(*at)),
            (Some(up_to), None) => up_to.clone(),
            (None, _) => "none".to_owned(),
        };
        lines.push(format!("  {topic}: the last entry is {last}"));
    }
    let more = topics.len().saturating_sub(TOPICS_SHOWN);
    if more > 0 {
        lines.push(format!("  … and {}: --json names all", count(more as u64, "more topic")));
    }
    lines
}

fn described_missing(missing: &[Missing]) -> Value {
    let topic = |(topic, up_to, stored_ms): &(String, Option<String>, Option<u64>)| json!({ "topic": topic, "upTo": up_to, "storedMs": stored_ms });
    let one = |one: &Missing| {
        json!({
            "region": one.from,
            "lastHeardMs": one.since_ms,
            "topics": one.topics.iter().map(topic).collect::<Vec<_>>(),
        })
    };
    missing.iter().map(one).collect()
}

pub(super) fn described(namespace: &NamespaceName, Report { outcome, warnings }: &Report) -> Value {
    let obstacle = |obstacle: &Obstacle| json!({ "what": obstacle.to_string(), "advice": obstacle.remedy() });
    let obstacles = |list: &[Obstacle]| list.iter().map(obstacle).collect::<Vec<_>>();
    let mut value = match outcome {
        Outcome::Moved { from, pause, redelivered, missing, accepted, proof } => json!({
            "outcome": "moved",
            "from": from,
            "pauseMs": millis(*pause),
            "redelivered": redelivered,
            "missing": described_missing(missing),
            "accepted": obstacles(accepted),
            "proof": proof,
        }),
        Outcome::Already { by, since_ms, proof } => {
            json!({ "outcome": "there", "by": by, "sinceMs": since_ms, "proof": proof })
        }
        Outcome::Refused(found) => json!({ "outcome": "stays", "obstacle": obstacle(found) }),
        Outcome::Would { from, steps, obstacles: found, missing } => json!({
            "outcome": "would",
            "from": from,
            "steps": steps,
            "obstacles": obstacles(found),
            "missing": described_missing(missing),
        }),
    };
    value["namespace"] = json!(namespace);
    value["warnings"] = json!(warnings);
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(kind: Kind) -> Tally {
        let to = RegionName::parse("west").unwrap();
        let pause_max = Duration::from_secs(2);
        Tally::new(Plan { kind, to, is_dry: false, accepts_loss: false, redelivers: false, pause_max }, false)
    }

    #[test]
    fn who_takes_over_a_lost_region_reads_since_when_something_is_missing() {
        let from = RegionName::parse("east").unwrap();
        let topics = vec![("persistent://acme/orders/t".to_owned(), Some("7:41".to_owned()), None)];
        let missing = vec![Missing { from: from.clone(), since_ms: Some(clock::wall_ms() - 42_000), topics }];
        let (pause, accepted) = (Duration::ZERO, Vec::new());
        let outcome = Outcome::Moved { from: Some(from), pause, redelivered: 0, missing, accepted, proof: None };
        let (mut tally, namespace) = (tally(Kind::Failover), NamespaceName::parse("acme/orders").unwrap());
        let report = Report { outcome: outcome.clone(), warnings: Vec::new() };
        tally.take(&namespace, Ok(Some(report.clone()))).unwrap();
        let lines: Vec<String> = tally.missing.values().flat_map(missing_lines).collect();
        assert!(lines[0].contains("region east since 20") && lines[0].contains("UTC, 42 s ago"), "{}", lines[0]);
        assert_eq!(lines[1], "  persistent://acme/orders/t: the last entry is 7:41");
        assert_eq!(tally.lines(&namespace, &outcome), ["moved    acme/orders  east -> west"]);
        assert!(tally.end(Duration::ZERO).is_ok());
        assert_eq!(described(&namespace, &report)["missing"][0]["topics"][0]["upTo"], "7:41");
    }

    #[test]
    fn a_namespace_that_stays_is_named_with_what_to_do_and_makes_the_command_fail() {
        let (mut tally, namespace) = (tally(Kind::Switchover), NamespaceName::parse("acme/orders").unwrap());
        tally.is_json = true;
        let to = RegionName::parse("west").unwrap();
        let outcome = Outcome::Refused(Obstacle::NotReplicated { to });
        tally.take(&namespace, Ok(Some(Report { outcome, warnings: Vec::new() }))).unwrap();
        let failure = tally.end(Duration::ZERO).unwrap_err();
        for part in ["1 of 1 namespace", "acme/orders: it is not replicated to region west", "what to do: "] {
            assert!(failure.reason().contains(part), "{failure}");
        }
    }
}
