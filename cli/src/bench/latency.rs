//! Publish latency at a fixed rate, beside two baselines of a raw write and sync.
//!
//! **What**  The first baseline is a tight loop: the disk and the processor never rest. The second writes at the rate of the
//! messages, as the server must, and rests in between. Both run right before and right after every leg, on a file that was
//! written before.
//!
//! **Invariants**
//! - I1  ratios are of latencies with the same beginning: tight and `able` beside the latency from the send, the paced one
//!   from the intended moment beside the publisher's from the intended moment.

use super::probe::{self, SYNC_BYTES, disk_probe, is_steady, paced_probe};
use super::process::during;
use super::publish::{self, Load};
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::sides::Target;
use crate::exit::Failure;
use crate::runtime;
use serde_json::{Value, json};
use std::time::Duration;

/// A paced probe lasts half as long as its leg, and so long at most.
const PACED_TIME_MAX: Duration = Duration::from_secs(2);
const FIGURES: &[Figure] = &[
    Figure::new("receipt p50, µs", "/latency_from_send/p50"),
    Figure::new("receipt p99, µs", "/latency_from_send/p99"),
    Figure::new("raw sync p50, µs", "/paced_p50"),
    Figure::new("raw sync p99, µs", "/paced_p99"),
    Figure::new("p50 ÷ raw sync", "/ratio_paced_p50").at_most(1.4),
    Figure::new("p99 ÷ raw sync", "/ratio_paced_p99").at_most(1.3),
    Figure::new("p50 ÷ raw syncs in a loop", "/ratio_loop_p50"),
];

pub(super) fn row(load: Load) -> Row {
    let measure = Measure::AnyServer(Box::new(move |rig, target| round(rig, target, load)));
    Row { name: "latency", settings: load.json(), figures: FIGURES, measure }
}

/// Tight, paced, publish, paced, tight.
fn round(rig: &mut Rig, target: &Target, load: Load) -> Result<Value, Failure> {
    let writes_per_s = load.rate / f64::from(load.batch);
    let (probing, pacing) = (probe::time_beside(load.lasting), PACED_TIME_MAX.min(load.lasting / 2));
    let mut tight = rig.probe(|file| disk_probe(file, SYNC_BYTES, probing))?;
    let mut paced = rig.probe(|file| paced_probe(file, SYNC_BYTES, writes_per_s, pacing))?;
    // One thread: the publisher's own threads must not wake each other.
    let (outcome, used) = during(&target.pids, || runtime::block_on(publish::run(target, &rig.topic, load)))?;
    let paced_after = rig.probe(|file| paced_probe(file, SYNC_BYTES, writes_per_s, pacing))?;
    let after = rig.probe(|file| disk_probe(file, SYNC_BYTES, probing))?;
    let mut raw = json!({
        "disk_before": tight.json(), "disk_after": after.json(), "disk_steady": is_steady(&tight, &after),
        "paced_before": paced.json(), "paced_after": paced_after.json(),
    });
    tight.syncs.add(&after.syncs);
    paced.add(&paced_after);
    for (name, quantile) in [("p50", 0.5), ("p99", 0.99)] {
        raw[format!("paced_{name}")] = json!(paced.able.at(quantile));
        raw[format!("ratio_loop_{name}")] = json!(outcome.sent.over(&tight.syncs, quantile)); // I1
        raw[format!("ratio_paced_{name}")] = json!(outcome.sent.over(&paced.able, quantile));
        raw[format!("ratio_paced_intended_{name}")] = json!(outcome.intended.over(&paced.intended, quantile));
    }
    Ok(outcome.added_to(raw, used))
}
