//! The publish latency summary over all of the broker's topics.

use super::number;
use super::snapshot::MetricsSnapshot;
use super::text::{Families, Labels};
use api::stats::LATENCY_BOUNDS_US;

const NAME: &str = "pulsar_broker_publish_latency";
const HELP: &str = "Milliseconds from the arrival of an entry until it is durable.";
const QUANTILES: [f64; 7] = [0.0, 0.5, 0.95, 0.99, 0.999, 0.9999, 1.0];

pub(super) fn add(families: &mut Families, cluster: &Labels, snapshot: &MetricsSnapshot) {
    let mut counts = [0; 10];
    for topic in snapshot.topics() {
        counts.iter_mut().zip(topic.entries.write_latency).for_each(|(sum, one)| *sum += one);
    }
    for quantile in QUANTILES {
        // Dashboards query "1.0", not "1".
        let labels = cluster.and("quantile", &format!("{quantile:?}"));
        families.add_summary(NAME, HELP, "", &labels, quantile_ms(&counts, quantile));
    }
    families.add_summary(NAME, HELP, "_sum", cluster, number(snapshot.broker.publish_latency_us_total) / 1000.0);
    families.add_summary(NAME, HELP, "_count", cluster, number(snapshot.broker.publishes_total));
}

/// Interpolates within the bucket; the overflow bucket yields its lower bound. NaN without samples, as Prometheus expects.
fn quantile_ms(counts: &[u64; 10], quantile: f64) -> f64 {
    let rank = number(counts.iter().sum()) * quantile;
    let mut below = 0.0;
    let mut lower = 0.0;
    for (bucket, count) in counts.iter().enumerate() {
        let Some(bound) = LATENCY_BOUNDS_US.get(bucket) else { break };
        let upper = number(*bound) / 1000.0;
        let here = number(*count);
        if here > 0.0 && below + here >= rank {
            return lower + (upper - lower) * (rank - below) / here;
        }
        below += here;
        lower = upper;
    }
    if counts.iter().all(|count| *count == 0) { f64::NAN } else { lower }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_lies_within_its_bucket() {
        let counts = [0, 90, 0, 0, 0, 9, 0, 0, 0, 1];
        assert!((0.5..=1.0).contains(&quantile_ms(&counts, 0.5)));
        assert!((20.0..=50.0).contains(&quantile_ms(&counts, 0.95)));
        assert_eq!(quantile_ms(&counts, 0.999), 1000.0, "the overflow shows its lower bound");
        assert!(quantile_ms(&[0; 10], 0.5).is_nan());
    }
}
