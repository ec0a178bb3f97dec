//! Findings about the limits in `[limits]`. Older nodes report none.

use crate::doctor::region::Facts;
use crate::finding::{Finding, Level};
use tenancy::object_limits::WARNING_PERCENT;

/// The limits that a node is near, or else the one with the highest use.
pub(super) fn evaluate(facts: &Facts) -> Vec<Finding> {
    let mut samples: Vec<_> = super::samples(facts, "meridian_limit_used_percent").collect();
    samples.sort_by_key(|(.., percent)| std::cmp::Reverse(*percent));
    let findings = samples.into_iter().filter_map(|(node, labels, percent)| {
        let (_, rest) = labels.split_once("limit=\"")?;
        let (limit, _) = rest.split_once('"')?;
        Some(finding(node, limit, percent))
    });
    let shown = findings.enumerate().filter(|(index, found)| *index == 0 || found.level > Level::Ok);
    shown.map(|(_, found)| found).collect()
}

fn finding(node: u64, limit: &str, percent: u64) -> Finding {
    let cause = format!("node {node} is at {percent}% of the limit {limit}");
    let remedy =
        format!("release unused objects, or raise [limits] {limit} on all nodes; the node's log names their holder");
    match percent {
        100.. => Level::Problem.of("limits", format!("{cause}: new ones are refused")).remedy(remedy),
        WARNING_PERCENT.. => Level::Warning.of("limits", cause).remedy(remedy),
        _ => Level::Ok.of("limits", format!("{cause}, which is the highest use")),
    }
}
