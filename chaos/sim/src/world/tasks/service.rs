//! The I/O of an MQTT or AMQP connection.

use super::{Accepted, Driver, Turn, host};
use crate::host::ShardRef;
use crate::tcp::SharedStream;
use crate::world::World;
use api::hosted::ServiceInput;
use api::io::ConnId;
use base::Mono;
use bytes::Bytes;
use node::tasks::service::{
    Admission, AdmissionEffect, FromClient, LocalClient, Session, SessionEffect, WebCredentials,
};
use service::Kind;
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

/// The connection ends, with its error if there is one.
struct Closed(Option<String>);

struct Io {
    conn: ConnId,
    stream: SharedStream,
    output: VecDeque<Bytes>,
    local_host: Option<(ShardRef, ConnId)>,
}

impl Io {
    fn execute(&mut self, turn: &mut Turn<'_>, effect: SessionEffect) -> Result<(), Closed> {
        match effect {
            SessionEffect::Shard(shard, call) => turn.call_shard(shard, vec![*call]),
            SessionEffect::Host(input) => {
                if let Some((shard, host)) = self.local_host {
                    host::send(&mut turn.world.tasks, shard, host, FromClient::Input(self.conn, input));
                }
            }
            SessionEffect::Write(bytes) => self.output.push_back(bytes),
            SessionEffect::Close(error) => return Err(Closed(error)),
        }
        Ok(())
    }

    fn read(&self, room: usize) -> Result<Option<Bytes>, Closed> {
        let pipe = &mut self.stream.borrow_mut().to_server;
        (room > 0 && pipe.is_readable()).then(|| pipe.read(room).ok_or(Closed(None))).transpose()
    }

    fn close(mut self, turn: &mut Turn<'_>, session: &Session, Closed(error): Closed) {
        turn.trace(format_args!("closes: {error:?}"));
        session.close().for_each(|effect| drop(self.execute(turn, effect)));
        self.output.iter().for_each(|bytes| self.stream.borrow_mut().to_client.write(bytes));
    }
}

struct AdmissionDriver {
    admission: Admission,
    io: Io,
}

pub(super) fn accept(
    world: &World,
    kind: Kind,
    Accepted { stream, shard, conn, info, now, .. }: Accepted,
) -> Box<dyn Driver> {
    let host = &world.hosts[shard.host];
    let shards = (0..host.shard_count).map(|index| host.node.shard(index)).collect();
    let admission =
        Admission::new(now.mono, kind, Session::new(conn, shard.shard), shards, info, WebCredentials::default());
    Box::new(AdmissionDriver { admission, io: Io { conn, stream, output: VecDeque::new(), local_host: None } })
}

impl AdmissionDriver {
    /// Returns whether the client is attached.
    fn advance(&mut self, turn: &mut Turn<'_>) -> Result<bool, Closed> {
        let Self { admission, io } = self;
        loop {
            while let Some(effect) = admission.next_effect() {
                match effect {
                    AdmissionEffect::Session(effect) => io.execute(turn, effect)?,
                    AdmissionEffect::Reply(bytes) => io.stream.borrow_mut().to_client.write(&bytes),
                    AdmissionEffect::Authenticated => (),
                    AdmissionEffect::Join { service, host, info } => {
                        let session = admission.session();
                        let tasks = &mut turn.world.tasks;
                        let shard = ShardRef { shard: session.shard(), ..turn.shard };
                        // The others get all output through their own task, as over WebSocket.
                        let socket = tasks.rng.percent(80).then(|| Rc::clone(&io.stream));
                        let local = LocalClient::new(Arc::clone(session.inbox()), socket);
                        if !host::send(tasks, shard, host, FromClient::Join(io.conn, info, local)) {
                            return Err(Closed(Some(format!("{service} has stopped"))));
                        }
                        io.local_host = Some((shard, host));
                    }
                    AdmissionEffect::Attached => return Ok(true),
                }
            }
            if let Some(item) = admission.awaited_inbox().and_then(|inbox| turn.next_item(inbox)) {
                admission.handle_item(turn.now.mono, item);
            } else if let Some(bytes) = io.read(admission.room())? {
                admission.handle_data(turn.now.mono, &bytes);
            } else if admission.next_deadline() <= turn.now.mono {
                admission.on_deadline();
            } else {
                return Ok(false);
            }
        }
    }
}

impl Driver for AdmissionDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        match self.advance(turn) {
            Ok(false) => Some(self),
            Ok(true) => Box::new(SessionDriver { session: self.admission.into_session(), io: self.io }).run(turn),
            Err(closed) => {
                self.io.close(turn, self.admission.session(), closed);
                None
            }
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        Some(self.admission.next_deadline())
    }
}

struct SessionDriver {
    session: Session,
    io: Io,
}

impl SessionDriver {
    fn advance(&mut self, turn: &mut Turn<'_>) -> Result<(), Closed> {
        let Self { session, io } = self;
        loop {
            let written = io.stream.borrow_mut().write_now(&mut io.output);
            let effect = if written > 0 {
                session.send_to_host(ServiceInput::Written(written))
            } else if let Some(item) = turn.next_item(session.inbox()) {
                session.handle_item(item)
            } else if let Some(bytes) = io.read(session.room())? {
                session.send_to_host(ServiceInput::Data(bytes))
            } else {
                return Ok(());
            };
            if let Some(effect) = effect {
                io.execute(turn, effect)?;
            }
        }
    }
}

impl Driver for SessionDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        let Err(closed) = self.advance(turn) else { return Some(self) };
        self.io.close(turn, &self.session, closed);
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        None
    }
}
