//! Clients and their connections.

use super::{Event, Phase, World, eviction};
use crate::bugs::Bug;
use crate::client::{Client, ClientIo, SendStamp, Stream};
use crate::history::Ended;
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::queue::{MS, Time};
use crate::region::url_of;
use api::client::ConnInfo;
use api::io::{ClientInput, ConnId, Outgoing};
use bytes::{Bytes, BytesMut};
use node::Input;
use std::collections::VecDeque;
use wire::frame::{FrameLimits, FrameSplitter, RawFrame, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandConnected, CommandLookupTopic};

/// One connection, both ends.
pub(super) struct Conn {
    client: usize,
    server: ShardRef,
    /// The lookup confirmed that this node owns the client's topic.
    is_owner: bool,
    /// The server still knows it.
    server_open: bool,
    /// The client still knows it.
    client_open: bool,
    splitter: FrameSplitter,
    buffer: BytesMut,
    /// Reads are paused; the frames that arrived meanwhile.
    paused: bool,
    held: VecDeque<RawFrame>,
    to_node_at: Time,
    to_client_at: Time,
    stream: Stream,
}

impl Conn {
    pub(super) fn client(&self) -> usize {
        self.client
    }

    /// Whether it is with this node, which serves the client's topic.
    pub(super) fn serves(&self, host: usize) -> bool {
        self.server.host == host && self.is_owner && self.server_open
    }
}

impl World {
    /// Sets a client's timer.
    pub(super) fn wake_at(&mut self, client: usize, at: Time) {
        self.wakes.insert(client, at);
        self.queue.schedule(at, Event::Wake { client });
    }

    pub(super) fn on_wake(&mut self, client: usize) {
        if self.wakes.get(&client) == Some(&self.now) && !self.is_gone(client) {
            self.wakes.remove(&client);
            if matches!(self.phase, Phase::Moving { .. }) && self.clients[client].is_idle() {
                return; // The next message wakes it.
            }
            self.with_client(client, SendStamp::default(), |client, io| client.on_wake(io));
        }
    }

    /// Whether a client went down with its region.
    pub(super) fn is_gone(&self, client: usize) -> bool {
        let follows = self.history.has_primary && self.clients[client].follows_home();
        !follows && self.history.is_lost(self.clients[client].region())
    }

    /// Runs `act` on a client and executes its effects.
    pub(super) fn with_client(
        &mut self,
        index: usize,
        stamp: SendStamp,
        act: impl FnOnce(&mut Client, &mut ClientIo<'_>),
    ) {
        let mut io = ClientIo {
            now: self.now,
            rng: &mut self.rng.clients,
            history: &mut self.history,
            step: self.step,
            stamp,
            sends: Vec::new(),
            close: false,
            dial: false,
            wake: None,
        };
        act(&mut self.clients[index], &mut io);
        self.apps.has_input = true;
        let ClientIo { sends, close, dial, wake, .. } = io;
        if let Some(at) = wake {
            self.wake_at(index, at);
        }
        if dial && !self.conn_of.contains_key(&index) {
            self.dial(index);
        }
        let Some(id) = self.conn_of.get(&index).copied() else { return };
        for bytes in sends {
            self.send_to_node(id, bytes);
        }
        if close {
            self.kill_conn(id);
        }
    }

    fn send_to_node(&mut self, id: ConnId, bytes: Bytes) {
        let delay = self.rng.net.below(self.options.client_delay);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.to_node_at = conn.to_node_at.max(self.now + delay);
        self.queue.schedule(conn.to_node_at, Event::ToNode { conn: id, bytes });
    }

    /// Connects a client, or schedules a retry if the node is down.
    pub(super) fn dial(&mut self, client: usize) {
        if self.conn_of.contains_key(&client) || self.is_gone(client) {
            return;
        }
        let (host, shard) = self.host_for(client);
        let server = self.hosts[host].shard(shard);
        let is_reachable = !eviction::are_clients_cut_off(self);
        let Some(process) = self.hosts[host].process_of(server).filter(|_| is_reachable) else {
            // Refused: try again in a while.
            let wait = 100 * MS + self.rng.clients.below(400 * MS);
            self.queue.schedule(self.now + wait, Event::Dial { client });
            return;
        };
        self.last_conn += 1;
        let id = ConnId(self.last_conn);
        process.conns.insert(id);
        let conn = Conn {
            client,
            server,
            is_owner: !self.options.has_owners() && (!self.history.has_primary || self.clients[client].is_reader())
                || self.clients[client].topic().is_empty(),
            server_open: true,
            client_open: true,
            splitter: FrameSplitter::new(FrameLimits::HANDSHAKE),
            buffer: BytesMut::new(),
            paused: false,
            held: VecDeque::new(),
            to_node_at: self.now,
            to_client_at: self.now,
            stream: Stream::default(),
        };
        self.conns.insert(id, conn);
        self.conn_of.insert(client, id);
        let info = ConnInfo { peer: format!("client:{client}"), tls_common_name: None, tls: false, listener: None };
        self.feed(server, Input::Client(ClientInput::Opened { conn: id, info }));
        self.with_client(client, SendStamp::default(), |client, io| client.on_open(io));
    }

    /// The connection breaks: the client knows at once, the server a little later.
    pub(super) fn kill_conn(&mut self, id: ConnId) {
        let delay = self.rng.net.below(50 * MS);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if std::mem::take(&mut conn.server_open) {
            let server = conn.server;
            self.history.ended.push(Ended { client: conn.client as u64, closed: None, step: self.step });
            self.feed_at(self.now + delay, server, Input::Client(ClientInput::Closed { conn: id }));
        }
        self.on_client_closed(id);
    }

    /// The server died: clients notice a little later, and nothing more arrives.
    pub(super) fn drop_conn(&mut self, id: ConnId) {
        let delay = self.rng.net.below(50 * MS);
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.server_open = false;
            self.history.ended.push(Ended { client: conn.client as u64, closed: None, step: self.step });
            self.queue.schedule(self.now + delay, Event::ClientClosed { conn: id });
        }
    }

    pub(super) fn on_client_closed(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if std::mem::take(&mut conn.client_open) {
            let client = conn.client;
            self.conn_of.remove(&client);
            self.with_client(client, SendStamp::default(), |client, io| client.on_closed(io));
        }
    }

    pub(super) fn on_bytes_to_node(&mut self, id: ConnId, bytes: &Bytes) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if !conn.server_open {
            return;
        }
        conn.buffer.extend_from_slice(bytes);
        while let Ok(Some(frame)) = conn.splitter.next(&mut conn.buffer) {
            conn.held.push_back(frame);
        }
        if bytes.is_empty() {
            self.pass_frames(id);
        } else {
            // Queued after other arrivals of this instant, so that the node reads them all at once.
            self.queue.schedule(self.now, Event::ToNode { conn: id, bytes: Bytes::new() });
        }
    }

    fn pass_frames(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get_mut(&id).filter(|conn| conn.server_open && !conn.paused) else { return };
        let server = conn.server;
        let mut frames = Vec::from(std::mem::take(&mut conn.held));
        frames.retain(|frame| {
            let command = decode_command(&frame.command).ok().and_then(|command| command.command);
            let (early, reaches) = command.map_or((None, true), |command| self.injector.early_response(&command));
            if let Some(bytes) = early {
                self.send_to_client(id, Outgoing::One(bytes));
            }
            reaches
        });
        if !frames.is_empty() {
            self.feed(server, Input::Client(ClientInput::Frames { conn: id, frames }));
        }
    }

    pub(super) fn set_paused(&mut self, id: ConnId, paused: bool) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.paused = paused;
        }
        if !paused {
            // Not within the output that resumed it.
            self.queue.schedule(self.now, Event::ToNode { conn: id, bytes: Bytes::new() });
        }
    }

    pub(super) fn set_authenticated(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.splitter.set_limits(FrameLimits::connected(5 << 20));
        }
    }

    pub(super) fn send_to_client(&mut self, id: ConnId, bytes: Outgoing) {
        let delay = self.rng.net.below(self.options.client_delay);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.to_client_at = conn.to_client_at.max(self.now + delay);
        let at = conn.to_client_at;
        let server = conn.server;
        let host = conn.server.host;
        let region = self.hosts[host].region;
        let wall_ms = self.hosts[host].clocks(0, self.now).wall_ms;
        let stamp = SendStamp { region, step: self.step, at: self.now, boot: server.id(), wall_ms };
        let len = bytes.len() as u64;
        let is_message = matches!(bytes, Outgoing::Two(..));
        if is_message && server.shard > 0 {
            self.history.scale.reached.insert(Path::ShardDelivered);
        }
        let bytes = match bytes {
            Outgoing::One(bytes) => bytes,
            Outgoing::Two(first, second) => [first, second].concat().into(),
        };
        if is_message && matches!(self.phase, Phase::Faults { .. }) && self.injector.triggers(Bug::DeliveryLost) {
            return;
        }
        self.queue.schedule(at, Event::ToClient { conn: id, bytes, stamp });
        self.feed_at(at, server, Input::Client(ClientInput::Written { conn: id, bytes: len }));
    }

    /// The server closes: what was sent before still arrives.
    pub(super) fn close_from_server(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if std::mem::take(&mut conn.server_open) {
            self.history.ended.push(Ended { client: conn.client as u64, closed: None, step: self.step });
            let server = conn.server;
            let at = conn.to_client_at.max(self.now);
            self.queue.schedule(at, Event::ClientClosed { conn: id });
            self.feed_at(at, server, Input::Client(ClientInput::Closed { conn: id }));
        }
    }

    pub(super) fn on_bytes_to_client(&mut self, id: ConnId, bytes: &Bytes, stamp: SendStamp) {
        let Some(conn) = self.conns.get_mut(&id).filter(|conn| conn.client_open) else { return };
        conn.stream.push(bytes);
        loop {
            let Some(conn) = self.conns.get_mut(&id).filter(|conn| conn.client_open) else { return };
            let client = conn.client;
            match conn.stream.next_command() {
                Ok(Some((command, _))) if !conn.is_owner => self.handle_lookup(id, client, command),
                Ok(Some((Command::TopicMigrated(moved), _))) => {
                    if let Some(host) = moved.broker_service_url.and_then(|urls| self.host_of_service_url(&urls)) {
                        self.targets.insert(client, host);
                    }
                }
                Ok(Some((command, body))) => {
                    let is_sent_away = self.history.has_primary
                        && matches!(command, Command::CloseProducer(_) | Command::CloseConsumer(_));
                    self.with_client(client, stamp, |client, io| client.on_command(command, body.as_ref(), io));
                    if matches!(self.phase, Phase::Moving { .. }) && !self.wakes.contains_key(&client) {
                        self.wake_at(client, self.now + 100 * MS);
                    }
                    if is_sent_away {
                        // It repeats the lookup.
                        return self.kill_conn(id);
                    }
                }
                Ok(None) => return,
                Err(error) => {
                    self.broken = Some(format!("a server sent an invalid frame: {error}"));
                    return;
                }
            }
        }
    }
    // ---- which node serves a topic

    /// The host and shard that a client dials: where it was sent, or any node of its region.
    fn host_for(&mut self, client: usize) -> (usize, usize) {
        let own = self.clients[client].region();
        let stamp = (0..self.regions.len()).find(|region| !self.lost.contains(region));
        let region = if self.lost.contains(&own) { stamp.unwrap_or(own) } else { own };
        let hosts = self.hosts_of(region);
        let any = if hosts.len() < 2 { None } else { self.rng.clients.pick(&hosts).copied() };
        self.targets.remove(&client).unwrap_or_else(|| (any.unwrap_or(hosts[0]), 0))
    }

    /// Performs the topic lookup of a client library, and reconnects to the owner.
    fn handle_lookup(&mut self, id: ConnId, client: usize, command: Command) {
        match command {
            Command::Connected(_) => {
                let topic = self.clients[client].topic().to_owned();
                let lookup = CommandLookupTopic { topic, request_id: 0, ..CommandLookupTopic::default() };
                self.send_to_node(id, encode_command(&lookup.into()));
            }
            Command::Ping(_) => self.send_to_node(id, encode_command(&wire::commands::pong())),
            Command::LookupTopicResponse(response) => {
                let found = response.broker_service_url.as_deref().and_then(|url| self.host_at(url));
                let Some(conn) = self.conns.get_mut(&id) else { return };
                if found == Some((conn.server.host, conn.server.shard)) {
                    conn.is_owner = true;
                    let connected = Command::Connected(CommandConnected::default());
                    self.with_client(client, SendStamp::default(), |client, io| client.on_command(connected, None, io));
                    return;
                }
                if let Some(host) = found {
                    self.targets.insert(client, host);
                }
                self.kill_conn(id);
            }
            _ => self.kill_conn(id),
        }
    }

    /// The host and shard with this URL.
    pub(super) fn host_at(&self, url: &str) -> Option<(usize, usize)> {
        self.hosts.iter().enumerate().find_map(|(index, host)| {
            let has_url = |shard: &usize| url_of(&self.regions[host.region].name, host.node.shard(*shard)) == url;
            Some((index, (0..host.shard_count.max(1)).find(has_url)?))
        })
    }
}
