//! The command line of `meridian bench`. Every number has bounds.

use crate::access::ServiceArgs;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// The largest message, batch or raw write, in bytes.
pub(super) const BLOCK_BYTES_MAX: usize = 64 << 20;
const RATES: RangeInclusive<f64> = 0.01..=1e9;

#[derive(Debug, clap::Args)]
pub(crate) struct BenchArgs {
    #[command(subcommand)]
    pub(super) scenario: Scenario,
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum Scenario {
    /// Every row beside its floor and its goal, on servers that are started for it
    All(AllArgs),
    /// Durable publishing as fast as it goes, beside the sink and the disk
    Publish(PublishArgs),
    /// The same with one write for each message of 1 KiB: CPU time per million
    Unbatched(UnbatchedArgs),
    /// Publish latency at a fixed rate, beside raw syncs in a loop and at the same rate
    Latency(LatencyArgs),
    /// Reading a stored backlog beside a raw read, and what a publisher feels of it
    CatchUp(CatchUpArgs),
    /// One topic's tail to many subscriptions, beside loopback TCP
    FanOut(FanOutArgs),
    /// What a quiet tenant feels of a noisy one, with quotas and shares and without, on servers that are started for it
    Isolation(IsolationArgs),
    /// Topics created one by one, and many in flight
    Topics(TopicsArgs),
    /// Clients that are let in at a fixed rate, and what they cost while they say nothing
    Connections(ConnectionsArgs),
    /// Lag between two regions at a fixed rate
    Geo(GeoArgs),
    /// Only the disk and the sink
    Probe(ProbeArgs),
    /// One process of the floor below three nodes; started by `meridian bench all`
    #[command(hide = true)]
    BareNode { folder: PathBuf, others: Vec<std::net::SocketAddr> },
}

#[derive(Debug, clap::Args)]
pub(super) struct Common {
    #[command(flatten)]
    pub(super) service: ServiceArgs,
    /// Topics begin with this name
    #[arg(long, value_name = "NAME", default_value = "bench")]
    pub(super) topic: String,
    /// Processes of the servers, with commas between them, for their CPU time, memory and bytes written
    #[arg(long, value_name = "PID", value_delimiter = ',')]
    pub(super) server_pid: Vec<u32>,
    /// Where raw data goes
    #[arg(long, value_name = "FILE", default_value = "bench.json")]
    pub(super) out: PathBuf,
    /// Where the scratch folder is made: on the disk that the server writes to
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub(super) disk: PathBuf,
    /// Seconds after which a server that takes or answers nothing ends the run
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = within(1..=3600_u64))]
    pub(super) timeout: u64,
}

/// The servers of a scenario that can compare.
#[derive(Debug, clap::Args)]
pub(super) struct Compared {
    #[command(flatten)]
    pub(super) common: Common,
    /// The server's data folder: catch-up reads its files raw and drops them from the page cache
    #[arg(long, value_name = "DIR")]
    pub(super) server_data: Option<PathBuf>,
    /// Another server of Pulsar's protocol that gets the same load in turn; may be repeated
    #[arg(long, value_name = "[NAME=]URL")]
    pub(super) peer: Vec<String>,
    /// As --server-pid, of a peer
    #[arg(long, value_name = "[NAME=]PID,…")]
    pub(super) peer_pid: Vec<String>,
    /// As --server-data, of a peer
    #[arg(long, value_name = "[NAME=]DIR")]
    pub(super) peer_data: Vec<String>,
    /// Login and trust for a peer (see `meridian context`) [default: no login]
    #[arg(long, value_name = "[NAME=]CONTEXT")]
    pub(super) peer_context: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum RowName {
    CatchUp,
    FanOut,
    Unbatched,
    Publish,
    Latency,
    ThreeNodes,
    ManyTopics,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Without --service-url or --context each round gets new servers on free loopback ports.\n\n\
Examples:\n  meridian bench all\n  meridian bench all --rows catch-up,fan-out --program new=./meridian --program old=./old\n  \
meridian bench all --peer pulsar=pulsar://127.0.0.1:6650 --peer-pid 4711")]
pub(super) struct AllArgs {
    /// Rows, with commas between them [default: all]
    #[arg(long, value_name = "ROW", value_delimiter = ',')]
    pub(super) rows: Vec<RowName>,
    /// The meridian program whose servers are measured; several are measured in turn [default: this one]
    #[arg(long, value_name = "[NAME=]FILE")]
    pub(super) program: Vec<String>,
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = rounds)]
    pub(super) rounds: u32,
    /// Length of a leg that goes by time
    #[arg(long, value_name = "N", default_value = "3", value_parser = seconds)]
    pub(super) seconds: Duration,
    /// MiB that catch-up stores and reads
    #[arg(long, value_name = "N", default_value_t = 1024, value_parser = mebibytes)]
    pub(super) backlog_mib: u64,
    /// MiB that each subscription of fan-out gets
    #[arg(long, value_name = "N", default_value_t = 512, value_parser = mebibytes)]
    pub(super) volume_mib: u64,
    /// Topics of many-topics
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = count)]
    pub(super) topics: u64,
    #[command(flatten)]
    pub(super) servers: Compared,
}

#[derive(Debug, clap::Args)]
pub(super) struct PublishArgs {
    #[command(flatten)]
    pub(super) servers: Compared,
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = connections)]
    pub(super) connections: u32,
    #[arg(long, value_name = "BYTES", default_value_t = 1024, value_parser = bytes)]
    pub(super) message_size: usize,
    /// Messages per batch
    #[arg(long, value_name = "N", default_value_t = 128, value_parser = messages)]
    pub(super) batch: u32,
    /// Batches without a receipt, per connection
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = window)]
    pub(super) window: usize,
    #[arg(long, value_name = "N", default_value = "5", value_parser = seconds)]
    pub(super) seconds: Duration,
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = rounds)]
    pub(super) rounds: u32,
    /// Messages per second; 0 = as fast as it goes
    #[arg(long, value_name = "N", default_value_t = 0.0, value_parser = rate_or_none)]
    pub(super) rate: f64,
}

#[derive(Debug, clap::Args)]
pub(super) struct UnbatchedArgs {
    #[command(flatten)]
    pub(super) servers: Compared,
    #[arg(long, value_name = "N", default_value = "4", value_parser = seconds)]
    pub(super) seconds: Duration,
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = rounds)]
    pub(super) rounds: u32,
}

#[derive(Debug, clap::Args)]
pub(super) struct LatencyArgs {
    #[command(flatten)]
    pub(super) servers: Compared,
    /// Messages per second
    #[arg(long, value_name = "N", default_value_t = 500.0, value_parser = within(RATES))]
    pub(super) rate: f64,
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = connections)]
    pub(super) connections: u32,
    #[arg(long, value_name = "BYTES", default_value_t = 1024, value_parser = bytes)]
    pub(super) message_size: usize,
    /// Messages per batch; 1 = no batch
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = messages)]
    pub(super) batch: u32,
    #[arg(long, value_name = "N", default_value = "10", value_parser = seconds)]
    pub(super) seconds: Duration,
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = rounds)]
    pub(super) rounds: u32,
}

/// What consumers get, and how they ask for it.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(super) struct ConsumerLoad {
    #[arg(long, value_name = "BYTES", default_value_t = Self::DEFAULT.message_size, value_parser = bytes)]
    pub(super) message_size: usize,
    /// Messages per batch; 1 = no batch
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.batch, value_parser = messages)]
    pub(super) batch: u32,
    /// Messages that a consumer asks for ahead
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.permits, value_parser = messages)]
    pub(super) permits: u32,
}

impl ConsumerLoad {
    pub(super) const DEFAULT: Self = Self { message_size: 1024, batch: 128, permits: 10_000 };
}

#[derive(Debug, clap::Args)]
pub(super) struct CatchUpArgs {
    #[command(flatten)]
    pub(super) servers: Compared,
    #[command(flatten)]
    pub(super) reading: ConsumerLoad,
    /// MiB that are stored and read: several times the server's caches
    #[arg(long, value_name = "N", default_value_t = 1024, value_parser = mebibytes)]
    pub(super) backlog_mib: u64,
    /// How long the publisher is measured alone, each of two times
    #[arg(long, value_name = "N", default_value = "2", value_parser = seconds)]
    pub(super) seconds: Duration,
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = rounds)]
    pub(super) rounds: u32,
}

#[derive(Debug, clap::Args)]
pub(super) struct FanOutArgs {
    #[command(flatten)]
    pub(super) servers: Compared,
    #[command(flatten)]
    pub(super) reading: ConsumerLoad,
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = within(1..=1000_u32))]
    pub(super) subscriptions: u32,
    /// MiB that each subscription gets
    #[arg(long, value_name = "N", default_value_t = 512, value_parser = mebibytes)]
    pub(super) volume_mib: u64,
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = rounds)]
    pub(super) rounds: u32,
}

#[derive(Debug, clap::Args)]
pub(super) struct IsolationArgs {
    #[command(flatten)]
    pub(super) common: Common,
    /// Aggressors, with commas between them [default: all]
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub(super) aggressors: Vec<super::isolation::Aggressor>,
    /// With --service-url: the admin API of a server that runs, Apache Pulsar too. It gets the tenants victim and aggressor, and the
    /// publish flood with Pulsar's rate for each topic
    #[arg(long, value_name = "URL")]
    pub(super) admin_url: Option<String>,
    /// Length of each of the four legs
    #[arg(long, value_name = "N", default_value = "3", value_parser = seconds)]
    pub(super) seconds: Duration,
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = rounds)]
    pub(super) rounds: u32,
    /// MiB that the cold catch-up reads: several times the server's caches. Three times as many wait for the other region
    #[arg(long, value_name = "N", default_value_t = 512, value_parser = mebibytes)]
    pub(super) backlog_mib: u64,
    /// Also draws the medians, as SVG
    #[arg(long, value_name = "FILE")]
    pub(super) chart: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(super) struct TopicsArgs {
    #[command(flatten)]
    pub(super) common: Common,
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = count)]
    pub(super) count: u64,
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = window)]
    pub(super) in_flight: usize,
    /// Create a durable subscription of this name on each
    #[arg(long, value_name = "NAME")]
    pub(super) subscription: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct ConnectionsArgs {
    #[command(flatten)]
    pub(super) common: Common,
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = count)]
    pub(super) count: u64,
    /// Connections per second
    #[arg(long, value_name = "N", default_value_t = 100.0, value_parser = within(RATES))]
    pub(super) rate: f64,
    /// Seconds that all stay open before the server's memory is looked at
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = within(0..=86_400_u64))]
    pub(super) hold: u64,
}

#[derive(Debug, clap::Args)]
pub(super) struct GeoArgs {
    #[command(flatten)]
    pub(super) common: Common,
    /// The region where messages are read
    #[arg(long, value_name = "URL")]
    pub(super) to_url: String,
    #[arg(long, value_name = "BYTES", default_value_t = 1024, value_parser = bytes)]
    pub(super) message_size: usize,
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = messages)]
    pub(super) rate: u32,
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = within(1..=86_400_u64))]
    pub(super) seconds: u64,
}

#[derive(Debug, clap::Args)]
pub(super) struct ProbeArgs {
    /// Folder for the probe's file
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub(super) disk: PathBuf,
    /// Bytes per write and sync
    #[arg(long, value_name = "BYTES", default_value_t = 128 << 10, value_parser = bytes)]
    pub(super) size: usize,
}

/// Reads a number of a range; NaN is in none.
fn within<T: FromStr + PartialOrd + Display + Clone>(
    range: RangeInclusive<T>,
) -> impl Fn(&str) -> Result<T, String> + Clone {
    move |text| {
        let number = text.parse().ok().filter(|number| range.contains(number));
        number.ok_or_else(|| format!("give a number from {} to {}", range.start(), range.end()))
    }
}

fn seconds(text: &str) -> Result<Duration, String> {
    within(0.1..=86_400.0)(text).map(Duration::from_secs_f64)
}

fn rate_or_none(text: &str) -> Result<f64, String> {
    within(0.0..=0.0)(text).or_else(|_| within(RATES)(text)).map_err(|rule| format!("{rule}, or 0"))
}

fn rounds(text: &str) -> Result<u32, String> {
    within(1..=1000)(text)
}

fn connections(text: &str) -> Result<u32, String> {
    within(1..=10_000)(text)
}

fn bytes(text: &str) -> Result<usize, String> {
    within(1..=BLOCK_BYTES_MAX)(text)
}

fn mebibytes(text: &str) -> Result<u64, String> {
    within(1..=1 << 20)(text)
}

fn messages(text: &str) -> Result<u32, String> {
    within(1..=1_000_000)(text)
}

fn window(text: &str) -> Result<usize, String> {
    within(1..=1_000_000)(text)
}

fn count(text: &str) -> Result<u64, String> {
    within(1..=10_000_000)(text)
}
