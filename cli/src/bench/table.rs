//! The medians of rows that were measured, as a table and as JSON.

use super::report::median;
use super::row::{Figure, Row};
use serde_json::{Map, Value, json};

/// All rounds of one row.
pub(super) struct Measured<'a> {
    pub(super) row: &'a Row,
    /// Name and rounds of each side; no rounds where the row does not apply. Goals are the first side's.
    pub(super) sides: Vec<(&'a str, Vec<Value>)>,
}

impl Measured<'_> {
    /// The first side's rounds stand on top, those of the others under `peers`.
    pub(super) fn json(&self) -> Value {
        let peers: Map<_, _> =
            self.sides.iter().skip(1).map(|(name, rounds)| ((*name).to_owned(), json!({ "rounds": rounds }))).collect();
        let figures: Vec<_> = self.row.figures.iter().map(|figure| self.figure_json(figure)).collect();
        json!({
            "scenario": self.row.name, "settings": self.row.settings, "figures": figures,
            "rounds": self.sides.first().map(|(_, rounds)| rounds), "peers": peers,
        })
    }

    fn figure_json(&self, figure: &Figure) -> Value {
        let middle = |rounds| json!(figure.values(rounds).map(|values| median(&values)));
        let medians: Map<_, _> = self.sides.iter().map(|(name, rounds)| ((*name).to_owned(), middle(rounds))).collect();
        json!({
            "figure": figure.label, "field": figure.pointer, "medians": medians,
            "goal": figure.goal, "met": self.is_met(figure),
        })
    }

    fn is_met(&self, figure: &Figure) -> Option<bool> {
        Some(figure.goal?.is_met_by(median(&figure.values(&self.sides.first()?.1)?)))
    }

    fn cells(&self, figure: &Figure) -> Vec<String> {
        let mut cells = vec![self.row.name.to_owned(), figure.label.to_owned()];
        cells.extend(self.sides.iter().map(|(_, rounds)| spread(&figure.values(rounds).unwrap_or_default())));
        let verdict = self.is_met(figure).map_or("not measured", |met| if met { "met" } else { "not met" });
        cells.push(figure.goal.map_or_else(String::new, |goal| format!("{goal}: {verdict}")));
        cells
    }

    /// What a reader has to know of the rounds.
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

/// One line for each figure, one column for each side.
pub(super) fn render(rows: &[Measured<'_>]) -> String {
    let names = rows.iter().take(1).flat_map(|first| &first.sides).map(|(name, _)| *name);
    let head = ["row", "median (least–most)"].into_iter().chain(names).chain(["goal"]);
    let mut lines: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];
    lines.extend(rows.iter().flat_map(|measured| measured.row.figures.iter().map(|figure| measured.cells(figure))));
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
    let (least, most) =
        values.iter().fold((middle, middle), |(least, most), value| (value.min(least), value.max(most)));
    match values {
        [] => "–".to_owned(),
        [_] => format!("{middle:.digits$}"),
        _ => format!("{middle:.digits$} ({least:.digits$}–{most:.digits$})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::{publish::Load, throughput};

    #[test]
    fn goals_are_judged_by_the_median_of_the_first_side_and_never_by_some_of_its_rounds() {
        let row = throughput::batched(Load::batched(std::time::Duration::from_secs(1)));
        let rounds = |ratios: [f64; 3]| ratios.map(|ratio| json!({ "ratio_to_sink": ratio })).to_vec();
        let (mut slow, fast) = (rounds([2.0, 0.5, 0.9]), rounds([0.95, 0.1, 1.0]));
        slow[0]["server"] = json!({ "cpu_s_per_gb": 0.1 });
        let text = render(&[Measured { row: &row, sides: vec![("a", slow.clone()), ("b", fast.clone())] }]);
        assert!(text.contains("0.90 (0.50–2.00)  0.95 (0.10–1.00)  ≥ 0.95: not met"), "{text}");
        assert!(text.contains("≤ 0.6: not measured"), "{text}");
        let text = render(&[Measured { row: &row, sides: vec![("b", fast), ("a", slow)] }]);
        assert!(text.contains("≥ 0.95: met"), "{text}");
    }
}
