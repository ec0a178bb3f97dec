//! Output of `meridian geo verify`: a line for an equal topic, or its first difference and the remedy.

use super::verify::{Comparison, TopicOutcome};
use crate::exit::Failure;
use crate::term::{self, paint};
use base::{RegionId, RegionName, TopicName};
use parity::{
    AckCheckResult, AckDifference, AckMismatch, Difference, LogCheckResult, Mismatch, OriginSummary, pluralize,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Digits of a digest in the text output.
const DIGEST_CHARS_SHOWN: usize = 12;

/// What was found so far.
#[derive(Debug, Default)]
pub(super) struct VerifyTally {
    pub(super) equal: u64,
    pub(super) different: u64,
    /// The first difference, with what to do.
    pub(super) first: Option<String>,
}

impl VerifyTally {
    /// Counts a topic; returns its difference and remedy, if any.
    pub(super) fn record(&mut self, topic: &TopicName, finding: &TopicOutcome) -> Option<(String, String)> {
        let difference = match finding {
            TopicOutcome::Compared(proof) => {
                let (verdict, acked) = &**proof;
                let names = RegionNames::of_verdict(verdict);
                let of_log = verdict.difference.map(|found| explain(&found, topic, &names));
                let of_acked = acked.as_ref().and_then(|acked| acked.difference.as_ref());
                of_log.or_else(|| Some(explain_acked(of_acked?, topic, &names)))
            }
            TopicOutcome::Diverged(what, advice) => Some((what.clone(), advice.clone())),
        };
        match &difference {
            Some((what, advice)) => {
                self.different += 1;
                self.first.get_or_insert_with(|| format!("{what}\n  what to do: {advice}"));
            }
            None => self.equal += 1,
        }
        difference
    }
}

/// Names of regions by their numbers.
struct RegionNames<'a>(BTreeMap<RegionId, &'a RegionName>);

impl<'a> RegionNames<'a> {
    fn of_verdict(verdict: &'a LogCheckResult) -> Self {
        Self(verdict.numbers.iter().map(|(name, number)| (*number, name)).collect())
    }

    fn of(&self, region: RegionId) -> String {
        self.0.get(&region).map_or_else(|| format!("number {}", region.0), ToString::to_string)
    }

    fn counts(&self, counts: &BTreeMap<RegionId, u64>) -> Value {
        counts.iter().map(|(region, count)| (self.of(*region), json!(count))).collect::<serde_json::Map<_, _>>().into()
    }
}

/// Prints a topic's line, or its JSON.
pub(super) fn print_result(
    topic: &TopicName,
    finding: &TopicOutcome,
    is_json: bool,
    tally: &mut VerifyTally,
) -> Result<(), Failure> {
    let proof = match finding {
        TopicOutcome::Compared(proof) => &**proof,
        TopicOutcome::Diverged(..) => &Comparison::default(),
    };
    let (verdict, acked) = proof;
    let (names, difference) = (RegionNames::of_verdict(verdict), tally.record(topic, finding));
    if is_json {
        return term::output(&to_json(topic, proof, &difference, &names).to_string());
    }
    term::output(&match difference {
        Some((what, _)) => format!("{}  {what}", paint("31", "differs")),
        None => {
            format!(
                "{}    {topic}  {}{}",
                paint("32", "equal"),
                digests(verdict, &names),
                subscriptions(acked.as_ref())
            )
        }
    })
}

/// Describes a difference between logs and its remedy.
fn explain(difference: &Difference, topic: &TopicName, names: &RegionNames<'_>) -> (String, String) {
    let Difference { mismatch, position, .. } = difference;
    let (region, other) = (names.of(difference.region), names.of(difference.other));
    let origin = names.of(difference.origin);
    let entry = format!("{topic}: entry {position} of origin {origin}");
    let again = format!(
        "save what only {region} has, then delete the topic there and create it again: the others send what they still have"
    );
    match mismatch {
        Mismatch::Missing => (format!("{entry} is missing in region {region}; {other} has it"), again),
        Mismatch::LostAtOrigin => (
            format!("{entry} is missing in region {region}, which published it; {other} has it"),
            format!(
                "the topic was deleted in {region} and recreated, or {region} runs on an older copy of its disk: \
                 read in {other} what is still wanted; to realign them, delete the topic in every region"
            ),
        ),
        Mismatch::Changed => (
            format!("{entry} has another content in region {region} than in {other}"),
            format!("find out by its content which one is right, and look for a bad disk; if it is {other}'s, {again}"),
        ),
        Mismatch::OutOfOrder => (format!("{entry} is stored after later ones in region {region}"), again),
    }
}

/// Describes a difference between subscriptions and its remedy.
fn explain_acked(difference: &AckDifference, topic: &TopicName, names: &RegionNames<'_>) -> (String, String) {
    let AckDifference { subscription, region, other, mismatch } = difference;
    match mismatch {
        AckMismatch::Entries { count, first } => {
            let more = if *count > 1 { format!(", with {} more", entries(count - 1)) } else { String::new() };
            let entry = first.map_or_else(
                || "an entry".to_owned(),
                |(origin, position)| format!("entry {position} of origin {}", names.of(origin)),
            );
            (
                format!(
                    "{topic}: {entry} is acknowledged in region {other} and not in region {region}, subscription {subscription}{more}"
                ),
                format!(
                    "nothing is lost: consumers in {region} would get it again; to realign them, reset the \
                     subscription in one region, the others follow"
                ),
            )
        }
        AckMismatch::Seek => (
            format!(
                "{topic}: subscription {subscription} follows another seek in region {region} than in region {other}"
            ),
            "reset it once more in the region that is right: the others follow the last one".to_owned(),
        ),
    }
}

/// `; 2 subscriptions with the same acknowledgements, 3 entries under way to west`.
fn subscriptions(acked: Option<&AckCheckResult>) -> String {
    let Some(acked) = acked.filter(|acked| acked.subscriptions > 0) else { return String::new() };
    let in_flight =
        acked.in_flight.iter().map(|(region, count)| format!(", {} under way to {region}", entries(*count)));
    let alone = acked.missing_subscriptions.iter().map(|(name, region)| format!(", {name} not replicated in {region}"));
    let extra = in_flight.chain(alone).collect::<String>();
    format!("; {} acknowledged alike{extra}", pluralize(acked.subscriptions, "subscription"))
}

/// `east: 84 messages in 42 entries up to 7:41, sha256 …, 3 entries under way to west; west: …`.
fn digests(verdict: &LogCheckResult, names: &RegionNames<'_>) -> String {
    if verdict.origins.is_empty() {
        return "nothing in it".to_owned();
    }
    let of_origin = |(origin, proof): (&RegionId, &OriginSummary)| {
        let last = proof.last.map(|last| format!(" up to {last}")).unwrap_or_default();
        let chains: BTreeSet<String> = proof.chains.values().map(ToString::to_string).collect();
        let chain = match (chains.len(), chains.first()) {
            (1, Some(chain)) => format!(", sha256 {}", &chain[..DIGEST_CHARS_SHOWN.min(chain.len())]),
            _ => String::new(),
        };
        let excused = |counts: &BTreeMap<RegionId, u64>, what: &str| {
            let each =
                counts.iter().map(|(region, count)| format!(", {} {what} {}", entries(*count), names.of(*region)));
            each.collect::<String>()
        };
        let (trimmed, in_flight) = (excused(&proof.trimmed, "trimmed in"), excused(&proof.in_flight, "under way to"));
        let (messages, entries) = (pluralize(proof.messages, "message"), entries(proof.entries));
        format!("{}: {messages} in {entries}{last}{chain}{trimmed}{in_flight}", names.of(*origin))
    };
    let mut text = verdict.origins.iter().map(of_origin).collect::<Vec<_>>().join("; ");
    if verdict.excluded > 0 {
        text.push_str(&format!("; {} for some regions only", entries(verdict.excluded)));
    }
    text
}

fn entries(count: u64) -> String {
    if count == 1 { "1 entry".to_owned() } else { format!("{count} entries") }
}

fn to_json(
    topic: &TopicName,
    (verdict, acked): &Comparison,
    difference: &Option<(String, String)>,
    names: &RegionNames<'_>,
) -> Value {
    let origins = verdict.origins.iter().map(|(origin, proof)| {
        let chains: serde_json::Map<String, Value> =
            proof.chains.iter().map(|(region, chain)| (names.of(*region), json!(chain))).collect();
        let proof = json!({
            "messages": proof.messages,
            "entries": proof.entries,
            "last": proof.last.map(|last| last.to_string()),
            "sha256": chains,
            "trimmed": names.counts(&proof.trimmed),
            "underWay": names.counts(&proof.in_flight),
        });
        (names.of(*origin), proof)
    });
    let location = match (verdict.difference, acked.as_ref().and_then(|acked| acked.difference.as_ref())) {
        (Some(found), _) => json!({
            "region": names.of(found.region),
            "origin": names.of(found.origin),
            "position": found.position.to_string(),
        }),
        (None, Some(AckDifference { subscription, region, mismatch, .. })) => {
            let first = match mismatch {
                AckMismatch::Entries { first, .. } => *first,
                AckMismatch::Seek => None,
            };
            json!({
                "region": region,
                "origin": first.map(|(origin, _)| names.of(origin)),
                "position": first.map(|(_, position)| position.to_string()),
                "subscription": subscription,
            })
        }
        (None, None) => Value::Null,
    };
    let difference = difference.as_ref().map(|(what, advice)| {
        let mut difference = location;
        (difference["what"], difference["advice"]) = (json!(what), json!(advice));
        difference
    });
    json!({
        "topic": topic,
        "isEqual": difference.is_none(),
        "origins": origins.collect::<serde_json::Map<_, _>>(),
        "leftOut": verdict.excluded,
        "subscriptions": acked.as_ref().map(|acked| json!({
            "compared": acked.subscriptions,
            "underWay": acked.in_flight,
            "alone": acked.missing_subscriptions,
        })),
        "difference": difference,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{LedgerId, Position};

    fn verdict(difference: Option<Mismatch>) -> LogCheckResult {
        let (east, west) = (RegionId(1), RegionId(2));
        let name = |name| RegionName::parse(name).unwrap();
        let last = Position::new(LedgerId(7), 41);
        let proof = OriginSummary {
            entries: 42,
            messages: 84,
            last: Some(last),
            in_flight: [(west, 3)].into(),
            ..OriginSummary::default()
        };
        let difference =
            difference.map(|mismatch| Difference { mismatch, region: west, other: east, origin: east, position: last });
        let numbers = [(name("east"), east), (name("west"), west)].into();
        LogCheckResult { origins: [(east, proof)].into(), numbers, excluded: 0, difference }
    }

    #[test]
    fn a_difference_names_region_topic_origin_position_and_what_to_do() {
        let topic = TopicName::parse("acme/orders/t").unwrap();
        for fault in [Mismatch::Missing, Mismatch::LostAtOrigin, Mismatch::Changed, Mismatch::OutOfOrder] {
            let verdict = verdict(Some(fault));
            let mut tally = VerifyTally::default();
            print_result(&topic, &TopicOutcome::Compared(Box::new((verdict, None))), false, &mut tally).unwrap();
            let first = tally.first.unwrap();
            for part in ["persistent://acme/orders/t", "region west", "origin east", "7:41", "what to do: "] {
                assert!(first.contains(part), "{first} lacks {part}");
            }
        }
    }

    #[test]
    fn in_flight_entries_are_reported_but_are_no_difference() {
        let verdict = verdict(None);
        let names = RegionNames::of_verdict(&verdict);
        let text = "east: 84 messages in 42 entries up to 7:41, 3 entries under way to west";
        assert_eq!(digests(&verdict, &names), text);
        let topic = TopicName::parse("acme/orders/t").unwrap();
        let value = to_json(&topic, &(verdict.clone(), None), &None, &names);
        assert_eq!((&value["isEqual"], &value["origins"]["east"]["underWay"]["west"]), (&json!(true), &json!(3)));
    }
}
