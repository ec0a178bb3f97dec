//! Output of `meridian geo verify`: a line for an equal topic, or its first difference and the remedy.

use base::{RegionId, TopicName};
use client::exit::Failure;
use client::geo::difference::{Comparison, RegionNames, TopicOutcome, VerifyTally, entries};
use parity::{AckCheckResult, AckDifference, AckMismatch, LogCheckResult, OriginSummary, pluralize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use term::paint;

/// Digits of a digest in the text output.
const DIGEST_CHARS_SHOWN: usize = 12;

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
    let names = RegionNames::of_verdict(verdict);
    let difference = tally.record(topic, finding);
    if is_json {
        return term::output(&to_json(topic, proof, &difference, &names).to_string());
    }
    term::output(&match difference {
        Some((what, _)) => format!("{}  {what}", paint("31", "differs")),
        None => {
            format!(
                "{}    {topic}  {}{}{}",
                paint("32", "equal"),
                digests(verdict, &names),
                compacted(verdict, &names),
                subscriptions(acked.as_ref())
            )
        }
    })
}

/// `; 2 subscriptions with the same acknowledgements, 3 entries in flight to west`.
fn subscriptions(acked: Option<&AckCheckResult>) -> String {
    let Some(acked) = acked.filter(|acked| acked.subscriptions > 0) else { return String::new() };
    let in_flight =
        acked.in_flight.iter().map(|(region, count)| format!(", {} in flight to {region}", entries(*count)));
    let alone = acked.missing_subscriptions.iter().map(|(name, region)| format!(", {name} not replicated in {region}"));
    let extra = in_flight.chain(alone).collect::<String>();
    format!("; {} with matching acknowledgements{extra}", pluralize(acked.subscriptions, "subscription"))
}

/// `; compacted logs are not compared or replicated: 84 values in east, 0 values in west`.
fn compacted(verdict: &LogCheckResult, names: &RegionNames<'_>) -> String {
    let each =
        verdict.compacted.iter().map(|(at, count)| format!("{} in {}", pluralize(*count, "value"), names.of(*at)));
    match each.collect::<Vec<_>>().join(", ") {
        counts if counts.is_empty() => counts,
        counts => format!("; compacted logs are not compared or replicated: {counts}"),
    }
}

/// `east: 84 messages in 42 entries up to 7:41, sha256 …, 3 entries in flight to west; west: …`.
fn digests(verdict: &LogCheckResult, names: &RegionNames<'_>) -> String {
    if verdict.origins.is_empty() {
        return "empty".to_owned();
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
        let trimmed = excused(&proof.trimmed, "trimmed in");
        let in_flight = excused(&proof.in_flight, "in flight to");
        let messages = pluralize(proof.messages, "message");
        let entries = entries(proof.entries);
        format!("{}: {messages} in {entries}{last}{chain}{trimmed}{in_flight}", names.of(*origin))
    };
    let mut text = verdict.origins.iter().map(of_origin).collect::<Vec<_>>().join("; ");
    if verdict.excluded > 0 {
        text.push_str(&format!("; {} for some regions only", entries(verdict.excluded)));
    }
    text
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
        difference["what"] = json!(what);
        difference["advice"] = json!(advice);
        difference
    });
    json!({
        "topic": topic,
        "isEqual": difference.is_none(),
        "compacted": names.counts(&verdict.compacted),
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
    use base::{LedgerId, Position, RegionName};
    use parity::{Difference, Mismatch};

    fn verdict(difference: Option<Mismatch>) -> LogCheckResult {
        let east = RegionId(1);
        let west = RegionId(2);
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
        LogCheckResult { origins: [(east, proof)].into(), numbers, difference, ..LogCheckResult::default() }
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
    fn the_sizes_of_compacted_logs_are_reported() {
        let mut verdict = verdict(None);
        assert_eq!(compacted(&verdict, &RegionNames::of_verdict(&verdict)), "");
        verdict.compacted = [(RegionId(1), 84), (RegionId(2), 0)].into();
        assert!(
            compacted(&verdict, &RegionNames::of_verdict(&verdict)).ends_with(": 84 values in east, 0 values in west")
        );
    }

    #[test]
    fn in_flight_entries_are_reported_but_are_no_difference() {
        let verdict = verdict(None);
        let names = RegionNames::of_verdict(&verdict);
        let text = "east: 84 messages in 42 entries up to 7:41, 3 entries in flight to west";
        assert_eq!(digests(&verdict, &names), text);
        let topic = TopicName::parse("acme/orders/t").unwrap();
        let value = to_json(&topic, &(verdict.clone(), None), &None, &names);
        assert_eq!((&value["isEqual"], &value["origins"]["east"]["underWay"]["west"]), (&json!(true), &json!(3)));
    }
}
