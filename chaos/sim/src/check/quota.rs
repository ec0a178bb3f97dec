//! The publish quota of a namespace or role, per region.

use super::{Violation, ViolationKind};
use crate::history::History;
use crate::queue::{MS, SECOND, Time};
use std::collections::BTreeMap;

/// The span over which a quota is measured.
const SPAN: Time = 10 * SECOND;

/// Within one server incarnation, no ten seconds exceed the quota plus two percent, plus what the limiter allows on top: one
/// charge, and earlier admissions with late receipts. Time is measured on the server's own clock.
pub(super) fn check_quota(history: &History, found: &mut Vec<Violation>) {
    let Some(rate) = history.quota else { return };
    let mut by_incarnation: BTreeMap<(usize, u64), Vec<(Time, u64)>> = BTreeMap::new();
    for acked in history.acked.iter().filter(|acked| acked.position.is_some()) {
        let region = history.producers[acked.producer].region;
        by_incarnation.entry((region, acked.boot)).or_default().push((acked.at, acked.last - acked.first + 1));
    }
    let rate = u64::from(rate);
    let span_s = SPAN / SECOND;
    for ((region, boot), mut times) in by_incarnation {
        let clock = history.quota_clocks.get(region).copied().unwrap_or_default();
        let late = (rate * clock.local_time(history.receipt_delay)).div_ceil(SECOND);
        let allowed = rate * clock.local_time(SPAN) * 102 / 100 / SECOND + history.charge_max + late;
        times.sort_unstable();
        let mut from = 0;
        let mut sum = 0;
        for to in 0..times.len() {
            sum += times[to].1;
            while times[to].0 - times[from].0 >= SPAN {
                sum -= times[from].1;
                from += 1;
            }
            if sum > allowed {
                let since = times[from].0 / MS;
                let text = format!(
                    "region {region} boot {boot}: {sum} messages within {span_s} s from {since} ms at {rate}/s, {allowed} allowed"
                );
                found.push(Violation::new(ViolationKind::Quota, text));
                break;
            }
        }
    }
}
