//! Runs the applications (`apps`) in the world: polls their tasks and executes their effects.

use super::nemesis::one_of;
use super::tasks::sockets;
use super::{Event, Fault, Phase, World};
use crate::apps::{App, Effect, Runtime, Stage};
use crate::client::{Client, SendStamp};
use crate::history::History;
use crate::options::Options;
use crate::queue::{MS, SECOND, Time};
use crate::trace::TraceMode;
use admin::{HttpId, HttpResponse};
use base::NodeId;

/// The applications of a run; most runs have none.
pub(super) struct Apps {
    runtime: Option<Runtime>,
    /// A task may be able to continue.
    pub(super) has_input: bool,
    /// The earliest timer that is scheduled.
    timer: Option<Time>,
}

impl Apps {
    pub(super) fn new(options: &Options, keep: TraceMode) -> Self {
        Self { runtime: crate::apps::start(options, keep != TraceMode::Nothing), has_input: true, timer: None }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.runtime.as_ref().is_none_or(|runtime| runtime.app.shared().stage > Stage::Setup)
    }

    pub(super) fn has_drills(&self) -> bool {
        self.app().is_some_and(|app| app.shared().has_drills)
    }

    pub(super) fn is_finished(&self) -> bool {
        self.runtime.as_ref().is_none_or(Runtime::is_finished)
    }

    pub(super) fn status(&self) -> String {
        self.runtime.as_ref().map(Runtime::status).unwrap_or_default()
    }

    pub(super) fn app(&self) -> Option<&App> {
        self.runtime.as_ref().map(|runtime| &runtime.app)
    }

    pub(super) fn record_revived_tail(&self, log: &str) {
        self.runtime.iter().for_each(|runtime| runtime.record_revived_tail(log));
    }

    /// Moves what the applications have recorded into the run's history.
    pub(super) fn finish(self, history: &mut History) {
        if let Some(runtime) = self.runtime {
            history.apps = runtime.take_histories();
            history.scale.reached.append(&mut runtime.app.shared().reached);
            history.operations = std::mem::take(&mut runtime.app.operations());
        }
    }

    pub(super) fn on_http_response(&mut self, id: HttpId, response: &HttpResponse, step: u64) {
        if let Some(runtime) = &self.runtime
            && let Some(pending) = runtime.app.shared().http.get_mut(&id)
        {
            *pending = Some((response.clone(), step));
            self.has_input = true;
        }
    }
}

/// Lets the applications continue after an event.
pub(super) fn drive(world: &mut World) {
    while let Some(runtime) = &mut world.apps.runtime
        && std::mem::take(&mut world.apps.has_input)
        && !matches!(world.phase, Phase::Collecting { .. })
    {
        let mut shared = runtime.app.shared();
        shared.now = world.now;
        shared.step = world.step;
        shared.stage = match world.phase {
            Phase::Connecting => shared.stage,
            Phase::Faults { .. } => Stage::Faults,
            _ => Stage::Healed,
        };
        drop(shared);
        let timer = world.apps.timer.filter(|timer| *timer > world.now);
        if let Some(deadline) = runtime.poll().filter(|deadline| timer.is_none_or(|timer| *deadline < timer)) {
            world.apps.timer = Some(deadline);
            world.queue.schedule(deadline, Event::AppTimer);
        }
        let effects = std::mem::take(&mut runtime.app.shared().effects);
        effects.into_iter().for_each(|effect| execute(world, effect));
    }
}

fn execute(world: &mut World, effect: Effect) {
    match effect {
        Effect::Dial(session) => {
            world.clients.push(Client::Session(session));
            world.dial(world.clients.len() - 1);
        }
        Effect::Send { session, bytes } => world.with_client(session, SendStamp::default(), |_, io| io.sends = bytes),
        Effect::Close { session } => world.with_client(session, SendStamp::default(), |_, io| io.close = true),
        Effect::Http { id, region, node, method, path, query, body } => {
            let host = world.hosts.iter().position(|host| (host.region, host.node) == (region, NodeId(node)));
            if let Some(host) = host {
                world.send_http(host, id, method, path, query, body);
            }
        }
        Effect::Connect(stream) => sockets::connect(world, stream),
        Effect::SocketChanged(stream) => sockets::transmit(world, &stream),
        Effect::BreakConnection => {
            let streams = sockets::open_streams(world);
            let index = one_of(streams.len() + world.conn_of.len(), &mut world.rng.nemesis);
            if let Some(stream) = streams.get(index) {
                sockets::reset(world, stream);
            } else if let Some(client) = world.conn_of.keys().nth(index - streams.len()).copied() {
                world.on_fault(Fault::Kill { client });
            }
        }
        Effect::PauseOwner { .. } | Effect::Crash { .. } if world.awaits_drills() => (),
        Effect::Drill(drill) => world.begin_drill(drill),
        Effect::Snapshot { region } => world.snapshot_region(region),
        Effect::Rebuild { region } => world.wipe_region(region),
        Effect::Replace { region } => world.replace_region(region),
        Effect::PauseOwner { region, topic, for_time } => {
            let owner = base::TopicName::parse(&topic).ok().and_then(|topic| world.regions[region].owner_of(&topic));
            let node = owner.map_or(NodeId(1), |owner| owner.node.node());
            if let Some(host) = world.hosts.iter().position(|host| (host.region, host.node) == (region, node)) {
                world.on_fault(Fault::Freeze { host, for_time });
            }
        }
        Effect::Switchover { to } => world.move_primary(to, true),
        Effect::Failover => world.on_fault(Fault::LeavePrimary { planned: false }),
        Effect::Crash { region, node } => {
            if let Some(host) = world.hosts.iter().position(|host| (host.region, host.node) == (region, NodeId(node))) {
                let down_for = world.rng.nemesis.range(10 * MS, SECOND);
                world.on_fault(Fault::Crash { host, down_for });
            }
        }
        Effect::RestartAll => {
            for host in 0..world.hosts.len() {
                let down_for = world.rng.nemesis.range(10 * MS, SECOND);
                world.on_fault(Fault::Crash { host, down_for });
            }
        }
        Effect::AdvanceWallClocks { by_ms } => {
            (0..world.hosts.len()).for_each(|host| world.on_fault(Fault::ClockJump { host, by_ms }));
        }
        Effect::LoseData { stored } => {
            let destroyed = match world.options.offload {
                Some(_) => super::objects::lose_object(world, 0),
                None => super::disks::lose_entries(world, &stored),
            };
            if let Some(runtime) = &world.apps.runtime {
                runtime.app.shared().destroyed.extend(destroyed);
            }
        }
        Effect::FindUnlistedLedgers => {
            if let Some(runtime) = &world.apps.runtime {
                let unlisted = world.regions.iter().flat_map(|region| region.unlisted_ledgers());
                runtime.app.shared().unlisted_ledgers = Some(unlisted.collect());
            }
        }
        Effect::Trace(text) => world.trace.record(world.now, format_args!("app, step {}: {text}", world.step)),
    }
}
