//! `[metrics]`: the level of detail of `/metrics`.

use super::value::{flag, number};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// [Limit](docs/reference/metrics.md#series-limit) on a node's tenant, namespace and topic series; 0 is no limit.
    "metrics" "max_series" "" (number config.metrics.series_max)
    /// If false, topic metrics are aggregated by namespace.
    "metrics" "topic_level" "exposeTopicLevelMetricsInPrometheus" (flag config.metrics.topic_level)
    /// Network speed in Gbit/s, such as 10 or 2.5, on which the `pulsar_lb_bandwidth_*` percentages are based. If the
    /// speed is unknown, they are omitted. [default: reported by the interfaces]
    "metrics" "network_gbps" "loadBalancerOverrideBrokerNicSpeedGbps" (speed config.network_gbps)
};

fn speed(value: &str) -> Result<Option<f64>, String> {
    let speed = value.parse().ok().filter(|gbps: &f64| gbps.is_finite() && *gbps >= 0.0);
    speed.map(Some).ok_or_else(|| format!("'{value}' is not a speed: write gigabits per second, such as 10 or 2.5"))
}
