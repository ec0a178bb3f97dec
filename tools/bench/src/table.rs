//! Medians of the benchmark results, as a table and as JSON.

use super::report::median;
use super::row::{Metric, Row};
use serde_json::{Map, Value, json};

/// All rounds of one row.
pub(super) struct Measured<'a> {
    pub(super) row: &'a Row,
    /// Name and rounds of each side; no rounds where the row does not apply. Goals are the first side's.
    pub(super) sides: Vec<(&'a str, Vec<Value>)>,
}

impl Measured<'_> {
    /// The first side's rounds are at the top level, the others' under `peers`.
    pub(super) fn json(&self) -> Value {
        let peers: Map<_, _> =
            self.sides.iter().skip(1).map(|(name, rounds)| ((*name).to_owned(), json!({ "rounds": rounds }))).collect();
        let metrics: Vec<_> = self.row.metrics.iter().map(|metric| self.metric_json(metric)).collect();
        json!({
            "scenario": self.row.name, "settings": self.row.settings, "figures": metrics,
            "rounds": self.sides.first().map(|(_, rounds)| rounds), "peers": peers,
        })
    }

    fn metric_json(&self, metric: &Metric) -> Value {
        let middle = |rounds| json!(metric.values(rounds).map(|values| median(&values)));
        let medians: Map<_, _> = self.sides.iter().map(|(name, rounds)| ((*name).to_owned(), middle(rounds))).collect();
        json!({
            "figure": metric.label, "field": metric.pointer, "medians": medians,
            "goal": metric.goal, "met": self.is_met(metric),
        })
    }

    fn is_met(&self, metric: &Metric) -> Option<bool> {
        Some(metric.goal?.is_met_by(median(&metric.values(&self.sides.first()?.1)?)))
    }

    fn cells(&self, metric: &Metric) -> Vec<String> {
        let mut cells = vec![self.row.name.to_owned(), metric.label.to_owned()];
        cells.extend(self.sides.iter().map(|(_, rounds)| spread(&metric.values(rounds).unwrap_or_default())));
        let status = self.is_met(metric).map_or("not measured", |met| if met { "met" } else { "not met" });
        cells.push(metric.goal.map_or_else(String::new, |goal| format!("{goal}: {status}")));
        cells
    }

    /// Caveats about the rounds.
    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (name, rounds) in &self.sides {
            let mut note = |text: &str| notes.push(format!("{}, {name}: {text}", self.row.name));
            let drifted = rounds.iter().filter(|round| round["disk_steady"] == false).count();
            if drifted > 0 {
                note(&format!("the disk drifted in {drifted} of {} rounds", rounds.len()));
            }
            if let Some(text) = rounds.iter().find_map(|round| round["note"].as_str()) {
                note(text);
            }
        }
        notes
    }
}

/// One line per metric, one column per side.
pub(super) fn render(rows: &[Measured<'_>]) -> String {
    let names = rows.iter().take(1).flat_map(|first| &first.sides).map(|(name, _)| *name);
    let head = ["row", "median (least–most)"].into_iter().chain(names).chain(["goal"]);
    let mut lines: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];
    lines.extend(rows.iter().flat_map(|measured| measured.row.metrics.iter().map(|metric| measured.cells(metric))));
    let width = |at: usize| lines.iter().filter_map(|cells| cells.get(at)).map(|cell| cell.chars().count()).max();
    let padded = lines.iter().map(|cells| {
        let cells = cells.iter().enumerate().map(|(at, cell)| format!("{cell:0$}", width(at).unwrap_or(0)));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    });
    padded.chain(rows.iter().flat_map(Measured::notes)).collect::<Vec<_>>().join("\n")
}

fn spread(values: &[f64]) -> String {
    let middle = median(values);
    let digits = if middle < 100.0 { 2 } else { 0 };
    let (min, max) = values.iter().fold((middle, middle), |(min, max), value| (value.min(min), value.max(max)));
    match values {
        [] => "–".to_owned(),
        [_] => format!("{middle:.digits$}"),
        _ => format!("{middle:.digits$} ({min:.digits$}–{max:.digits$})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::publish::Load;
    use crate::throughput;

    #[test]
    fn goals_are_judged_by_the_median_of_the_first_side_and_never_by_some_of_its_rounds() {
        let row = throughput::batched(Load::batched(std::time::Duration::from_secs(1)));
        let rounds = |ratios: [f64; 3]| ratios.map(|ratio| json!({ "ratio_to_sink": ratio })).to_vec();
        let mut slow = rounds([2.0, 0.5, 0.9]);
        let fast = rounds([0.95, 0.1, 1.0]);
        slow[0]["server"] = json!({ "cpu_s_per_gb": 0.1 });
        let text = render(&[Measured { row: &row, sides: vec![("a", slow.clone()), ("b", fast.clone())] }]);
        assert!(text.contains("0.90 (0.50–2.00)  0.95 (0.10–1.00)  ≥ 0.95: not met"), "{text}");
        assert!(text.contains("≤ 0.6: not measured"), "{text}");
        let text = render(&[Measured { row: &row, sides: vec![("b", fast), ("a", slow)] }]);
        assert!(text.contains("≥ 0.95: met"), "{text}");
    }
}
