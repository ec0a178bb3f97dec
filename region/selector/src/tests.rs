//! Tests of selector syntax, semantics and cost.

mod jms;

use crate::check_rule;
use crate::parser::{DEPTH_MAX, RULE_BYTES_MAX, parse};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::collections::BTreeMap;
use wire::payload::Labels;

fn passes(rule: &str, properties: &[(&str, &str)]) -> bool {
    let labels = Labels { properties: properties.to_vec(), key: Some(b"k1"[..].into()), event_time_ms: None };
    parse(rule).unwrap_or_else(|error| panic!("{rule}: {error}")).passes(&labels, None)
}

#[test]
fn matching_selectors_pass() {
    let message = [("color", "red"), ("size", "12"), ("x-type", "it's"), ("sold", "True"), ("order id", "7.50")];
    for rule in [
        "color = 'red'",
        "color <> 'blue' AND NOT color = 'green'",
        "color != 'blue' and size between 12 and 13",
        "color IN ('blue', 'red')",
        "color NOT IN ('blue')",
        "color IS NOT NULL AND weight IS NULL",
        "size > 5 AND size <= 12 AND size = 12.0 AND size < 1e3 AND size >= -1",
        "color = 'blue' OR size = 12",
        "color = 'blue' AND size = 1 OR color = 'red'",
        "(color = 'blue' OR color = 'red') AND size = 12",
        "x-type = 'it''s' AND sold = TRUE AND sold <> FALSE",
        "\"order id\" = 7.5",
        "color LIKE 'r%' AND color LIKE '%d' AND color LIKE '%e%' AND color LIKE '_e_' AND color LIKE 'red'",
        "color NOT LIKE 'red_%' AND color NOT LIKE 're%ed' AND color LIKE '%'",
        "JMSXGroupID = 'k1'",
        "NOT (color = 'blue')",
    ] {
        assert!(passes(rule, &message), "{rule}");
    }
}

#[test]
fn a_missing_property_is_neither_true_nor_false() {
    for rule in ["size = 3", "size <> 3", "NOT size = 3", "size NOT IN ('3')", "size = 3 AND color = 'red'"] {
        assert!(!passes(rule, &[("color", "red")]), "{rule}");
    }
    assert!(passes("size = 3 OR color = 'red'", &[("color", "red")]));
    assert!(!passes("size > 3", &[("size", "big")]) && !passes("NOT size > 3", &[("size", "big")]));
    assert!(!passes("sold = FALSE", &[("sold", "no")]));
}

#[test]
fn whole_numbers_compare_exactly() {
    let id = [("id", "9007199254740993")];
    assert!(passes("id = 9007199254740993", &id) && !passes("id = 9007199254740992", &id));
}

#[test]
fn an_error_names_the_position_and_the_remedy() {
    for (rule, text) in [
        ("color = NULL", "at character 9: a property or a value is expected, not 'NULL'"),
        ("farbe = 'grün' &", "at character 16: '&' has no meaning here"),
        ("color 'red'", "at character 7: the rule is complete before a text; join conditions with AND or OR"),
        ("a + 1", "at character 1: a condition is expected, not a number"),
        ("a = 1 OR 'b'", "at character 10: a condition is expected, not a text"),
        ("a + b = 'xy'", "at character 9: a number is expected, not a text"),
        ("a + TRUE > 1", "at character 5: a number is expected, not a condition"),
        ("a + 1 LIKE '2'", "at character 1: LIKE needs the name of a property"),
        ("a NOT = 1", "at character 7: IN, LIKE or BETWEEN is expected after NOT"),
        ("color = 'red", "at character 9: the text that begins here has no closing '"),
        ("a = 1 b = 2", "at character 7: the rule is complete before 'b'; join conditions with AND or OR"),
        ("(a = 1", "at character 7: ')' is expected, not the end"),
        ("a > 'x'", "at character 5: a number is expected, not a text"),
        ("a IN ()", "at character 7: a text in single quotes is expected, not ')'"),
        ("a = 12x", "at character 5: '12x' is not a number; put strings in single quotes"),
        ("AND a = 1", "at character 1: a property or a value is expected, not 'AND'"),
        ("a LIKE 'x' ESCAPE '!!'", "at character 19: ESCAPE takes exactly one character"),
    ] {
        assert_eq!(parse(rule).unwrap_err().to_string(), text, "{rule}");
    }
    let properties = BTreeMap::from([("jms.selector".to_owned(), "color =".to_owned())]);
    assert!(check_rule(&properties).unwrap_err().contains("jms.selector is not a valid selector: at character 8"));
}

#[test]
fn long_and_deep_rules_are_refused() {
    let deep = |depth: usize| format!("{}a = 1{}", "(".repeat(depth), ")".repeat(depth));
    assert!(parse(&deep(DEPTH_MAX)).is_ok());
    assert!(parse(&deep(DEPTH_MAX + 1)).unwrap_err().to_string().contains("are nested"));
    assert!(parse(&"NOT ".repeat(1000)).unwrap_err().to_string().contains("are nested"));
    assert!(parse(&" ".repeat(RULE_BYTES_MAX + 1)).unwrap_err().to_string().contains("4097 bytes"));
    let wide = vec!["a=1"; 500].join(" OR ");
    assert!(parse(&wide).is_ok(), "many conditions side by side are no depth");
}

#[test]
fn patterns_on_one_property_do_not_disturb_each_other() {
    let codes: Vec<String> = (0..150).map(|n| format!("a LIKE '%<{n}>%'")).collect();
    let any = codes.join(" OR ");
    assert!((0..150).all(|n| passes(&any, &[("a", &format!("ü<<{n}>>"))])));
    assert!(!passes(&any, &[("a", "<150><>")]));
    assert!(passes("a LIKE '_' AND NOT a LIKE '__' AND b LIKE '' AND NOT a LIKE ''", &[("a", "€"), ("b", "")]));
}

#[test]
fn the_work_for_a_message_is_far_below_conditions_times_bytes() {
    let value = "1".repeat(64_000);
    let labels = Labels { properties: vec![("a", &value)], ..Labels::default() };
    for condition in ["a LIKE '%12%'", "a < 1.5"] {
        let rule = parse(&vec![condition; 200].join(" OR ")).unwrap();
        assert!(!rule.passes(&labels, None));
        assert!(rule.work(&labels, None) < 15 * 64_000, "Rule I1, LikeSet I1: {}", rule.work(&labels, None));
    }
}

fn selectors() -> impl Strategy<Value = String> {
    let condition = prop_oneof![
        "(a|b|JMSXGroupID) (NOT )?LIKE '[ab%_ü]{0,40}'",
        "[ab] (=|<>|<|>=) -?[0-9]{1,2}",
        "-?(a|b|a-1|a-b|010)( ?[-+*/%] ?(a|0|1e38|9223372036854775807)){0,6} (=|<) (a|JMSPriority|0x10)",
        "[ab] (IS NULL|= TRUE|IN \\('a', '1'\\)|BETWEEN 1 AND 9)",
    ];
    condition.prop_recursive(4, 16, 2, |inner| {
        (inner.clone(), "(AND|OR)( NOT)?", inner).prop_map(|(left, join, right)| format!("({left} {join} {right})"))
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn fuzz_properties_hold_for_selectors_and_for_any_text(
        text in prop_oneof![selectors(), "[a-z'\"%_()=<> .0-9,ANDORTILKEü+*/-]{0,60}"],
        value in prop_oneof!["[ab1ü]{0,4}", "\\PC{0,20}"],
    ) {
        crate::fuzz::selector(format!("{text}\n{value}").as_bytes());
    }

    #[test]
    fn a_pattern_matches_as_its_definition_says(pattern in "[aüö%%_]{0,5}", value in "[aüö€]{0,5}", padding in 0..70usize) {
        let padding = "x".repeat(padding);
        crate::fuzz::selector(format!("{padding}{pattern}\n{padding}{value}").as_bytes());
    }
}
