//! The last hour of this node's traffic and backlog, for the console's charts. Computed off the node thread.
//!
//! A sample holds the growth of the topics' counters between two collections. Series are identified by hashes, so no names are kept.
//!
//! **Invariants**
//! - I1  the samples hold at most [`VALUES_MAX`] values: beyond that, neighbours are merged, and the resolution drops.
//! - I2  a period that was not measured has no sample, and a series that was left out of a sample has no point.
//! - I3  when a level has too many series, each tenant keeps as many as the others.
//! - I4  a collection removes the values of deleted tenants.

use base::Mono;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const RETENTION: Duration = Duration::from_secs(3_600);
/// Of 40 bytes each (I1).
const VALUES_MAX: usize = 250_000;
/// The tenants, and the namespaces, of one sample. Only those with traffic or a backlog count.
const SCOPES_MAX: usize = 10_000;
/// The topics, and the partitions, of one sample.
const TOPICS_MAX: usize = 1_000;
/// How often the I/O layer offers to take a sample, and the shortest period of one.
pub const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
/// The interval grows with the work of a collection, in which a topic, subscription or client takes a few µs of a node thread.
const INTERVAL_PER_ITEM: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    Region,
    Tenant,
    Namespace,
    Topic,
    Partition,
}

/// An object, as distinct from earlier and later ones of its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Series {
    pub level: Level,
    pub tenant: u32,
    pub hash: u64,
}

/// Messages in and out, then bytes in and out, since a topic was loaded.
type Counters = [u64; 4];

/// One loaded topic or partition.
pub(crate) struct Reading {
    /// Those that it adds to besides the region's, ending with its own.
    pub series: Vec<Series>,
    pub counters: Counters,
    pub backlog: u64,
}

pub(crate) struct Collection {
    pub started: Mono,
    /// In batches.
    pub readings: Vec<Vec<Reading>>,
    /// All that exist.
    pub tenants: Vec<u32>,
    /// The tenants, topics, subscriptions and clients that it has visited.
    pub items: usize,
}

#[derive(Clone, Copy, Debug, Default)]
struct Values {
    /// The [`Counters`] per second, then the backlog.
    measures: [f32; 5],
    /// How many topics or partitions are summed.
    loaded: u32,
}

#[derive(Clone, Debug)]
struct Sample {
    from: Mono,
    until: Mono,
    /// Sorted. Idle tenants and namespaces are omitted.
    values: Vec<(Series, Values)>,
    /// The levels of which series were left out.
    truncated: BTreeSet<Level>,
}

#[derive(Debug, Default)]
pub(crate) struct History {
    /// Oldest first.
    samples: Vec<Arc<Sample>>,
    /// When the last collection started, and the interval to the next.
    last: Option<(Mono, Duration)>,
    /// Its counters that are not zero, sorted by the hash of their topic.
    baseline: Vec<(u64, Counters)>,
    /// The sum of its tenants. While that stays the same, none was deleted.
    tenant_sum: u64,
}

impl Series {
    pub(crate) const REGION: Self = Self { level: Level::Region, tenant: 0, hash: 0 };
}

impl Sample {
    fn get(&self, series: Series) -> Option<Values> {
        match self.values.binary_search_by_key(&series, |(own, _)| *own) {
            Ok(index) => Some(self.values[index].1),
            Err(_) => (!self.truncated.contains(&series.level)).then(Values::default), // I2
        }
    }

    /// The means over both periods. A topic that was loaded in only one of them is left out (I2).
    fn merged(&self, next: &Self) -> Self {
        let share = self.until.since(self.from).div_duration_f32(next.until.since(self.from));
        let mut values = Vec::new();
        let mut truncated = &self.truncated | &next.truncated;
        for series in self.values.iter().chain(&next.values).map(|(series, _)| *series).collect::<BTreeSet<_>>() {
            match self.get(series).zip(next.get(series)) {
                Some((a, b)) if series.level < Level::Topic || a.loaded.min(b.loaded) > 0 => {
                    let measures = std::array::from_fn(|at| a.measures[at] * share + b.measures[at] * (1.0 - share));
                    values.push((series, Values { measures, loaded: a.loaded.min(b.loaded) }));
                }
                _ => drop(truncated.insert(series.level)),
            }
        }
        values.shrink_to_fit();
        Self { from: self.from, until: next.until, values, truncated }
    }

    /// Keeps the busiest series of each tenant in turn (I3).
    fn of(from: Mono, until: Mono, sums: &BTreeMap<Series, Values>) -> Self {
        let is_shown =
            |(series, values): &(Series, Values)| series.level >= Level::Topic || values.measures != [0.0; 5];
        let mut all: Vec<_> = sums.iter().map(|(series, values)| (*series, *values)).filter(is_shown).collect();
        let mut values = Vec::new();
        let mut truncated = BTreeSet::new();
        for of_level in all.chunk_by_mut(|a, b| a.0.level == b.0.level) {
            let level = of_level[0].0.level;
            let mut ranked = Vec::new();
            for of_tenant in of_level.chunk_by_mut(|a, b| a.0.tenant == b.0.tenant) {
                let weight = |Values { measures: [rate_in, rate_out, .., backlog], .. }| (rate_in + rate_out, backlog);
                of_tenant.sort_by(|a, b| {
                    let a = weight(a.1);
                    let b = weight(b.1);
                    b.0.total_cmp(&a.0).then(b.1.total_cmp(&a.1))
                });
                ranked.extend(of_tenant.iter().copied().enumerate());
            }
            ranked.sort_by_key(|(rank, _)| *rank);
            let max = if level < Level::Topic { SCOPES_MAX } else { TOPICS_MAX };
            truncated.extend((ranked.len() > max).then_some(level));
            values.extend(ranked.into_iter().take(max).map(|(_, value)| value));
        }
        values.sort_unstable_by_key(|(series, _)| *series);
        values.shrink_to_fit();
        Self { from, until, values, truncated }
    }
}

impl History {
    /// Allows for an offer that comes a little early.
    pub(crate) fn is_due(&self, now: Mono) -> bool {
        self.last.is_none_or(|(started, interval)| now.since(started) + SAMPLE_INTERVAL / 2 >= interval)
    }

    pub(crate) fn with(&self, collection: &Collection) -> Self {
        let until = collection.started;
        let mut samples = self.samples.clone();
        // A node that was suspended has not measured that time (I2).
        if let Some((from, _)) = self.last.filter(|(from, interval)| until.since(*from) <= 3 * *interval) {
            samples.push(Arc::new(Sample::of(from, until, &self.sums(collection, until.since(from)))));
        }
        samples.retain(|sample| until.since(sample.until) < RETENTION);
        let tenants: BTreeSet<u32> = collection.tenants.iter().copied().collect();
        let exists = |(series, _): &(Series, Values)| series.level == Level::Region || tenants.contains(&series.tenant);
        let tenant_sum = tenants.iter().copied().map(u64::from).sum();
        let checked = if tenant_sum == self.tenant_sum { samples.len().saturating_sub(1) } else { 0 };
        for sample in samples[checked..].iter_mut().filter(|sample| !sample.values.iter().all(exists)) {
            Arc::make_mut(sample).values.retain(exists); // I4
        }
        while samples.iter().map(|sample| sample.values.len()).sum::<usize>() > VALUES_MAX {
            coarsen(&mut samples); // I1
        }
        let active = collection.readings.iter().flatten().filter(|reading| reading.counters != [0; 4]);
        let mut baseline: Vec<_> = active.map(|reading| (reading.hash(), reading.counters)).collect();
        baseline.sort_unstable();
        baseline.shrink_to_fit();
        let interval = INTERVAL_PER_ITEM.saturating_mul(u32::try_from(collection.items).unwrap_or(u32::MAX));
        Self { samples, last: Some((until, interval.max(SAMPLE_INTERVAL))), baseline, tenant_sum }
    }

    fn sums(&self, collection: &Collection, period: Duration) -> BTreeMap<Series, Values> {
        let mut sums: BTreeMap<Series, Values> = BTreeMap::new();
        for reading in collection.readings.iter().flatten() {
            let found = self.baseline.binary_search_by_key(&reading.hash(), |(hash, _)| *hash).ok();
            // A topic that was loaded again counts from zero.
            let before = found.map(|index| self.baseline[index].1).filter(|before| before[0] <= reading.counters[0]);
            let rate = |at: usize| {
                reading.counters[at].saturating_sub(before.unwrap_or_default()[at]) as f32 / period.as_secs_f32()
            };
            let measures = [rate(0), rate(1), rate(2), rate(3), reading.backlog as f32];
            for series in reading.series.iter().chain([&Series::REGION]) {
                let sum = sums.entry(*series).or_default();
                sum.measures.iter_mut().zip(measures).for_each(|(sum, more)| *sum += more);
                sum.loaded += 1;
            }
        }
        sums
    }

    /// Times are milliseconds before `now`, so that the clocks of the nodes and of the browser need not agree.
    pub(crate) fn render(&self, series: Series, now: Mono) -> Value {
        let point = |sample: &Arc<Sample>| {
            let Values { measures, loaded } = sample.get(series)?;
            let [from, until] = [sample.from, sample.until].map(|time| now.since(time).as_millis());
            let measures = measures.map(|value| (f64::from(value) * 1e3).round() / 1e3);
            // For a scope, the count would tell idle topics from none only while another topic is busy.
            let loaded = (series.level >= Level::Topic).then_some(loaded);
            Some(json!({ "from": from, "until": until, "values": measures, "loaded": loaded }))
        };
        let interval = self.last.map_or(SAMPLE_INTERVAL, |(_, interval)| interval);
        json!({ "intervalMs": interval.as_millis(), "points": self.samples.iter().filter_map(point).collect::<Value>() })
    }
}

impl Reading {
    fn hash(&self) -> u64 {
        self.series.last().map_or(0, |own| own.hash)
    }
}

/// Merges the adjacent samples that cover the least time, or else drops the oldest.
fn coarsen(samples: &mut Vec<Arc<Sample>>) {
    let adjacent = samples.windows(2).enumerate().filter(|(_, pair)| pair[0].until == pair[1].from);
    let steps = |pair: &[Arc<Sample>]| pair[1].until.since(pair[0].from).div_duration_f32(SAMPLE_INTERVAL).round();
    match adjacent.min_by(|a, b| steps(a.1).total_cmp(&steps(b.1))).map(|(index, _)| index) {
        Some(index) => {
            let next = samples.remove(index + 1);
            samples[index] = Arc::new(samples[index].merged(&next));
        }
        None => drop(samples.remove(0)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(level: Level, tenant: u32, hash: u64) -> Series {
        Series { level, tenant, hash }
    }

    fn reading(tenant: u32, topic: u64, messages: u64) -> Reading {
        let series = vec![series(Level::Tenant, tenant, 0), series(Level::Topic, tenant, topic)];
        Reading { series, counters: [messages, 0, 0, 0], backlog: 0 }
    }

    fn at(seconds: u64) -> Mono {
        Mono::default() + Duration::from_secs(seconds)
    }

    fn add(history: &mut History, seconds: u64, readings: Vec<Reading>) {
        let tenants = readings.iter().map(|reading| reading.series[0].tenant).collect();
        let items = readings.len();
        *history = history.with(&Collection { started: at(seconds), readings: vec![readings], tenants, items });
    }

    /// The start and end of each point in seconds, and its rate in.
    fn points(history: &History, series: Series) -> Vec<(u64, u64, f64)> {
        let shown = history.render(series, at(10_000));
        let time = |age: &Value| 10_000 - age.as_u64().unwrap() / 1_000;
        let point = |point: &Value| (time(&point["from"]), time(&point["until"]), point["values"][0].as_f64().unwrap());
        shown["points"].as_array().unwrap().iter().map(point).collect()
    }

    #[test]
    fn rates_are_the_growth_of_counters_and_a_suspension_is_a_gap() {
        let mut history = History::default();
        for (seconds, messages) in [(0, 1_000), (10, 1_014), (20, 5), (100, 900), (110, 900)] {
            add(&mut history, seconds, vec![reading(1, 7, messages)]);
        }
        assert_eq!(points(&history, Series::REGION), [(0, 10, 1.4), (10, 20, 0.5), (100, 110, 0.0)]);
        add(&mut history, 3_700, vec![reading(1, 7, 900)]);
        assert_eq!(points(&history, Series::REGION), [(100, 110, 0.0)], "older samples have expired");
    }

    #[test]
    fn a_busy_tenant_does_not_displace_the_topics_of_another() {
        let mut history = History::default();
        for round in 0..2 {
            let busy = (1..=2_000).map(|topic| reading(1, topic, round * topic * 10));
            add(&mut history, round * 10, busy.chain([reading(2, 9_000, 0)]).collect());
        }
        assert_eq!(points(&history, series(Level::Topic, 2, 9_000)), [(0, 10, 0.0)], "I3");
        assert_eq!(points(&history, series(Level::Topic, 1, 2_000)), [(0, 10, 2_000.0)]);
        assert!(points(&history, series(Level::Topic, 1, 1)).is_empty(), "I2");
        assert_eq!(points(&history, series(Level::Tenant, 1, 0)), [(0, 10, 2_001_000.0)], "totals include all topics");
    }

    #[test]
    fn many_tenants_keep_their_hour_in_bounded_memory_until_they_are_deleted() {
        let mut history = History::default();
        for round in 0..=400 {
            add(&mut history, round * 10, (1..=400).map(|tenant| reading(tenant, tenant.into(), round * 20)).collect());
            assert!(history.samples.iter().map(|sample| sample.values.capacity()).sum::<usize>() <= VALUES_MAX, "I1");
        }
        assert_eq!(size_of::<(Series, Values)>(), 40);
        let kept = points(&history, series(Level::Tenant, 400, 0));
        assert!(kept.len() < 360 && kept[0].0 <= 400 && kept.windows(2).all(|pair| pair[0].1 == pair[1].0));
        assert!(kept.iter().all(|point| (point.2 - 2.0).abs() < 0.01 && point.1 - point.0 <= 40), "{kept:?}");
        add(&mut history, 4_010, vec![reading(1, 1, 8_020)]);
        assert!(history.samples.iter().flat_map(|sample| &sample.values).all(|(series, _)| series.tenant <= 1), "I4");
    }

    #[test]
    fn a_node_with_many_topics_samples_less_often() {
        let collection = Collection { started: at(0), readings: Vec::new(), tenants: Vec::new(), items: 200_000 };
        let history = History::default().with(&collection);
        assert_eq!([190, 200].map(|seconds| history.is_due(at(seconds))), [false, true]);
    }
}
