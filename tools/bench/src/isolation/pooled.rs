//! The p99 over the messages of all rounds, which one stall of the machine moves less than that of one round.

use crate::report::Latencies;
use crate::table::Measured;

pub(super) fn line(measured: &Measured<'_>) -> String {
    let [alone, beside] = ["baseline", "beside"].map(|run| {
        let mut all = Latencies::default();
        measured.sides.iter().flat_map(|(_, rounds)| rounds).for_each(|round| all.add_json(&round[run]["receipt"]));
        all
    });
    let name = measured.row.name;
    let count = beside.count();
    let ratio = beside.ratio_to(&alone, 0.99);
    format!("{name}, all rounds: receipt p99 ÷ alone {ratio:.2}, from {count} messages, {} above the p99", count / 100)
}
