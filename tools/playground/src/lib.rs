//! `meridian playground`: regions as real child processes, joined by a relay that delays, drops and cuts traffic.
//!
//! Writes the files, starts the children and the relays between them, creates tenants and namespaces, runs a steady load whose
//! invariants are shown live, and takes commands on a control port.
//!
//! **Out of scope**  Assertions about the service: `chaos/live` drives this through the control port.

mod auto_failover;
mod control;
mod data;
mod invariants;
mod load;
mod node;
mod probes;
mod relay;
mod setup;
mod show;
mod world;

pub use world::{LinkChange, NodeAction};

use client::clock;
use client::exit::Failure;
use data::DataDir;
use node::{NodeSpec, TlsPorts};
use std::net::SocketAddr;
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use world::World;

/// Regions in the order of their numbers.
const REGIONS: [&str; 4] = ["east", "west", "south", "north"];
/// Without --port-base.
const CONTROL_PORT: u16 = 7070;

/// What to start.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Directory for tokens, logs and data
    #[arg(long, value_name = "DIR", default_value = "./playground")]
    pub data: PathBuf,
    /// Number of regions, 1 to 4; they are named east, west, south and north
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=4))]
    pub regions: u8,
    /// Nodes per region, 1 to 3; with 3, a region survives the loss of any one
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=3))]
    pub nodes: u8,
    /// Port of the control API [default: 7070]
    #[arg(long, value_name = "PORT")]
    pub control_port: Option<u16>,
    /// Use ports from N to N+500 instead of the defaults. Node n of region k has its Pulsar port at N+100k+10n, Kafka 2 higher,
    /// SQL 4 higher, MQTT 6 higher, AMQP 8 higher, HTTP 30 higher and QUIC 60 higher; the control API is at N+90
    #[arg(long, value_name = "N")]
    pub port_base: Option<u16>,
    /// Do not run the background load
    #[arg(long)]
    pub no_load: bool,
    /// Messages per second that the load publishes in every region
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub load_rate: u32,
    /// Add TLS ports to every node, and use them for the load
    #[arg(long)]
    pub tls: bool,
    /// Add a witness, and the namespace acme/live, which fails over automatically
    #[arg(long)]
    pub witness: bool,
    /// Keep the data on exit, and reuse the data of an earlier run
    #[arg(long)]
    pub keep: bool,
}

/// The base ports.
struct Ports {
    pulsar: u16,
    http: u16,
    https: u16,
    quic: u16,
    control: u16,
}

impl Ports {
    fn of(options: &Options) -> Result<Self, Failure> {
        let ports = match options.port_base {
            Some(base) if base > u16::MAX - 500 => {
                return Err(Failure::usage(format!("--port-base {base}: use at most {}", u16::MAX - 500)));
            }
            Some(base) => Self { pulsar: base, http: base + 30, https: base + 33, quic: base + 60, control: base + 90 },
            None => Self { pulsar: 6650, http: 8080, https: 8443, quic: 6660, control: CONTROL_PORT },
        };
        Ok(Self { control: options.control_port.unwrap_or(ports.control), ..ports })
    }
}

fn node_configs(options: &Options, data: &Path, ports: &Ports) -> Vec<NodeSpec> {
    let config = |region: &str, k: u8, n: u8| {
        let step = 100 * u16::from(k) + 10 * u16::from(n);
        NodeSpec {
            id: format!("{region}-{n}"),
            region: region.to_owned(),
            number: k + 1,
            pulsar_port: ports.pulsar + step,
            http_port: ports.http + step,
            // Not the standard ports, which a local server of that protocol may hold.
            kafka_port: ports.pulsar + step + 2,
            mqtt_port: ports.pulsar + step + 6,
            amqp_port: ports.pulsar + step + 8,
            sql_port: ports.pulsar + step + 4,
            tls_ports: options.tls.then(|| TlsPorts {
                pulsar: ports.pulsar + step + 1,
                https: ports.https + step,
                kafka: ports.pulsar + step + 3,
                mqtt: ports.pulsar + step + 7,
                amqp: ports.pulsar + step + 9,
            }),
            quic_port: ports.quic + step,
            peer_port: ports.pulsar + step + 5,
            dir: data.join(format!("{region}-{n}")),
        }
    };
    let regions = REGIONS.iter().take(usize::from(options.regions)).zip(0..);
    let witness = options.witness.then(|| config(node::WITNESS, 4, 0));
    regions.flat_map(|(region, k)| (0..options.nodes).map(move |n| config(region, k, n))).chain(witness).collect()
}

/// Runs a playground until Ctrl-C or SIGTERM.
///
/// # Errors
/// If a port or the data directory is in use, or a node does not start.
pub async fn run(options: &Options) -> Result<(), Failure> {
    if options.witness && options.regions < 2 {
        return Err(Failure::usage("--witness needs at least two regions"));
    }
    let ports = Ports::of(options)?;
    let data = DataDir::acquire(&options.data, if options.keep { data::Keep::All } else { data::Keep::Nothing })?;
    let configs = node_configs(options, data.path(), &ports);
    let callers = setup::write_files(data.path(), &configs)?;
    let listener = TcpListener::bind(("127.0.0.1", ports.control)).await;
    let listener = listener.map_err(|error| {
        Failure::io(format!("cannot listen on 127.0.0.1:{} (is another playground running?)", ports.control), error)
    })?;
    let control = listener.local_addr().map_err(|error| Failure::io("cannot listen", error))?;
    let mut tasks = JoinSet::new();
    let world = Arc::new(World::open(configs, clock::wall_ms(), &mut tasks).await?);
    let mut signal = Box::pin(shutdown_signal()?);
    let started = tokio::select! {
        started = start(&world, &callers) => started,
        () = &mut signal => Err(Failure::refused("interrupted while starting")),
    };
    if let Err(failure) = started {
        world.stop().await;
        return Err(failure.hint(&format!("logs: {}/*/server.log", data.path().display())));
    }
    if !options.no_load {
        load::start(&world, &callers.acme, options.load_rate, &mut tasks);
    }
    if options.witness {
        tasks.spawn(auto_failover::watch(Arc::clone(&world)));
        if !options.no_load {
            probes::start(&world, &callers.acme, &mut tasks);
        }
    }
    tasks.spawn(control::serve(listener, Arc::clone(&world)));
    announce(&world, &data, control, options)?;
    tasks.spawn(show::live(Arc::clone(&world)));
    signal.await;
    term::print_lossy("\nstopping every region …");
    tasks.abort_all();
    world.stop().await;
    data.release();
    Ok(())
}

async fn start(world: &Arc<World>, callers: &setup::Callers) -> Result<(), Failure> {
    world.start().await?;
    setup::provision(world, callers).await?;
    auto_failover::protect(world, &callers.admin).await
}

fn announce(world: &World, data: &DataDir, control: SocketAddr, options: &Options) -> Result<(), Failure> {
    for line in show::welcome(world, data.path(), control, options.no_load) {
        term::print_lossy(&line);
    }
    let regions = world.regions();
    let ready = format!("ready control=http://{control} data={} regions={}", data.path().display(), regions.join(","));
    term::output(&ready)
}

/// Resolves on Ctrl-C or SIGTERM.
fn shutdown_signal() -> Result<impl Future<Output = ()>, Failure> {
    use tokio::signal::unix::{SignalKind, signal};
    let failed = |error| Failure::io("cannot wait for signals", error);
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => (),
            _ = terminate.recv() => (),
        }
    })
}
