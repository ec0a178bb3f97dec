//! `[metrics]`: the level of detail of `/metrics`.

use super::value::{flag, number, put};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "metrics" "max_series" "" |s, v| number(&mut s.config.metrics.series_max, v);
    "metrics" "topic_level" "exposeTopicLevelMetricsInPrometheus" |s, v| flag(&mut s.config.metrics.topic_level, v);
    "metrics" "network_gbps" "loadBalancerOverrideBrokerNicSpeedGbps" |s, v| put(&mut s.config.network_gbps, speed(v).map(Some));
};

fn speed(value: &str) -> Result<f64, String> {
    let speed = value.parse().ok().filter(|gbps: &f64| gbps.is_finite() && *gbps >= 0.0);
    speed.ok_or_else(|| format!("'{value}' is not a speed: write gigabits per second, such as 10 or 2.5"))
}
