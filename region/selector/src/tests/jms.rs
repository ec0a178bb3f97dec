//! Selector results compared with DataStax's JMS filter, and the selectors that JMS would interpret differently.

use super::passes;
use crate::parser::{DEPTH_MAX, parse};
use crate::{active_selector, check_rule};
use prost::Message;
use std::collections::BTreeMap;
use wire::payload::{Labels, build_body};
use wire::pulsar::MessageMetadata;

/// `storage/entry/fixtures/README.md` describes how the messages and expected results were generated.
#[test]
fn results_match_the_datastax_filter() {
    let body = |hex: &str| {
        let bytes: Vec<u8> =
            (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
        build_body(&MessageMetadata::decode(bytes.as_slice()).unwrap(), b"")
    };
    let bodies: Vec<_> = include_str!("../../fixtures/jms-messages.txt").lines().map(body).collect();
    let mut differences = Vec::new();
    for line in include_str!("../../fixtures/jms-selectors.txt").lines() {
        let (results, selector) = line.split_once(' ').unwrap();
        assert_eq!(results.len(), bodies.len(), "{line}");
        let rule = parse(selector).unwrap_or_else(|error| panic!("{selector}: {error}"));
        for (index, outcome) in results.chars().enumerate().filter(|(_, outcome)| *outcome != '?') {
            if rule.passes(&Labels::of_entry(&bodies[index]).unwrap(), None) != (outcome == '1') {
                differences.push((line, index));
            }
        }
    }
    // No match is rejected. These two pass only here, where a property with a numeric type can also be read as text.
    assert_eq!(differences, [("0110 price > discount", 3), ("0110 name NOT IN ('b')", 3)]);
}

#[test]
fn a_name_with_hyphens_is_a_property_if_the_message_has_it_and_a_subtraction_otherwise() {
    let message =
        [("content-type", "json"), ("content-length", "7"), ("price", "30"), ("discount", "5"), ("x-1a-", "y")];
    for selector in [
        "content-type = 'json' AND price-discount > 10",
        "content-length * 2 + price-discount * 2 = 34",
        "price--discount = 35",
        "price-discount IS NULL",
        "x-1a- = 'y' AND x-1a- IN ('y') AND x-1a-='y'",
    ] {
        assert!(passes(selector, &message), "{selector}");
    }
    assert!(!passes("\"price-discount\" > 10", &message));
    assert!(!passes("price-discount > 10", &[("price", "30"), ("discount", "5"), ("price-discount", "1")]));
    assert!(!passes("content-type <> 'json'", &[("content", "2"), ("type", "1")]));
}

#[test]
fn a_message_of_another_producer_also_matches_with_headers_as_properties_and_leading_zeros_as_decimal() {
    for (selector, name, value) in [
        ("JMSCorrelationID = 'YWJj'", "JMSCorrelationID", "YWJj"),
        ("JMSDeliveryMode = 1", "JMSDeliveryMode", "1"),
        ("JMSTimestamp > 5", "JMSTimestamp", "6"),
        ("JMSPriority IS NULL", "a", ""),
        ("zip = 01234", "zip", "01234"),
    ] {
        assert!(passes(selector, &[(name, value)]), "{selector}");
        assert!(!passes(selector, &[(name, value), ("JMSPulsarMessageType", "text")]), "{selector}");
    }
    for selector in
        ["JMSPriority = 4", "JMSDeliveryMode = 'PERSISTENT'", "JMSCorrelationID = 'abc'", "n = 010", "n = 08"]
    {
        assert!(passes(selector, &[("JMSCorrelationID", "YWJj"), ("n", "8")]), "{selector}");
    }
    assert!(!passes("JMSPriority > 4 OR JMSCorrelationID = 'x'", &[("JMSCorrelationID", "YWJj")]));
}

#[test]
fn untyped_properties_are_converted_in_any_expression() {
    let message = [("a", "9"), ("b", "10.0"), ("c", "10"), ("flag", "TRUE"), ("escape", "e"), ("JMSMessageId", "ID:1")];
    for selector in [
        "a < b AND b = c AND c <> '10.0' AND flag AND a <> escape",
        "a = +9 AND a = 9.0f AND a = 9D AND a = 90e-1 AND a = --9",
        "escape LIKE 'e' AND escape = 'e'",
        "JMSMessageID = 'ID:1' AND JMSExpiration = 0",
        "JMSDestination = 'topic://persistent://a/b/c'",
    ] {
        assert!(passes(selector, &message), "{selector}");
    }
    assert!(passes("size > 5", &[("size", "12"), ("JMSPulsarMessageType", "text")]));
    assert!(!passes("x = y OR NOT x = y OR escape OR NOT escape", &message));
}

#[test]
fn jms_filtering_turns_the_selector_off() {
    for (filtering, is_on) in [(None, true), (Some("true"), true), (Some("false"), false)] {
        let mut properties = BTreeMap::from([("jms.selector".to_owned(), "a =".to_owned())]);
        properties.extend(filtering.map(|value| ("jms.filtering".to_owned(), value.to_owned())));
        assert_eq!((active_selector(&properties).is_some(), check_rule(&properties).is_err()), (is_on, is_on));
    }
}

#[test]
fn arithmetic_is_bounded_in_depth_and_counts_as_work() {
    let deep = |depth: usize| format!("{}1{} = 1", "-(".repeat(depth), ")".repeat(depth));
    assert!(passes(&deep(DEPTH_MAX), &[]) && parse(&deep(DEPTH_MAX + 1)).is_err());
    assert!(passes(&format!("{}1 = 1", "-".repeat(4000)), &[]));
    let sum = format!("{}1 = 2001", "1+".repeat(2000));
    assert!(passes(&sum, &[]));
    assert!(parse(&sum).unwrap().work(&Labels::default(), None) > 2000 * 10);

    let value = "x".repeat(30_000);
    let labels = Labels { properties: vec![("a", &value), ("b", &value)], ..Labels::default() };
    let work = |condition: &str| parse(&vec![condition; 400].join(" OR ")).unwrap().work(&labels, None);
    assert!(work("a<b") > work("a<1") + 400 * 1000, "Rule I1");
}
