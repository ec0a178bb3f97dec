//! Serves topic layouts, which Pulsar 5's client requests for every topic.
//!
//! Any node of any region can answer, because a layout depends only on the number of partitions. A new layout is pushed when that
//! number changes.
//!
//! **Invariants**
//! - I1  a layout is sent only to a connection that is writable and is authorized to look the topic up at that moment.
//! - I2  a lookup over the tenant's rate is delayed, not refused: the client never repeats a failed lookup, even after a
//!   reconnect.
//!
//! **Out of scope**  The table of sessions (`layouts`), the rules of automatic creation (`lookup`).
//!
//! **Tests**  `session/tests/scalable.rs`.

use super::layouts::{LayoutSessions, LayoutStage, SessionKey};
use crate::session::env::SessionEnv;
use crate::session::lookup::{CreatedForLayout, Lookups, Partitions, Requester};
use api::event::{BrokerError, ClientEvent, ErrorCode, TopicLayout};
use api::io::ConnId;
use base::TopicName;
use context::outbox::TooLarge;
use tenancy::{Object, Operation};

/// Work units for serving a session once, and the bytes of a layout that cost one more.
const SESSION_UNITS: u64 = 4;
const BYTES_PER_UNIT: u64 = 64;

impl LayoutSessions {
    pub(crate) fn watch_layout(
        &mut self,
        conn: ConnId,
        session_id: u64,
        topic: &str,
        create: bool,
        lookups: &mut Lookups,
        env: &mut SessionEnv<'_>,
    ) {
        let key = (conn, session_id);
        let opened = env.authorize_topic(conn, topic, Operation::Lookup).and_then(|topic| {
            require_whole_persistent_topic(&topic)?;
            self.open(key, topic, create)
        });
        match opened {
            Ok(()) => self.serve_layout(key, lookups, env),
            Err(error) => self.fail_layout(key, error, env),
        }
    }

    pub(crate) fn on_layout_topic_created(
        &mut self,
        CreatedForLayout { key, topic, outcome }: CreatedForLayout,
        lookups: &mut Lookups,
        env: &mut SessionEnv<'_>,
    ) {
        // The client may have closed the session, or reused its id.
        if self.get(key) != Some((topic, LayoutStage::Creating)) {
            return;
        }
        match outcome {
            Ok(partitions) => {
                self.set_stage(key, LayoutStage::Created { partitions });
                self.serve_layout(key, lookups, env);
            }
            Err(error) => self.fail_layout(key, error, env),
        }
    }

    pub(crate) fn send_due_layouts(&mut self, lookups: &mut Lookups, env: &mut SessionEnv<'_>) {
        while !env.router.out.work.is_spent()
            && let Some(key) = self.pop_due(env.now.mono)
        {
            self.serve_layout(key, lookups, env);
        }
    }

    pub(crate) fn send_blocked_layouts(&mut self, conn: ConnId, lookups: &mut Lookups, env: &mut SessionEnv<'_>) {
        while env.router.out.writable(conn)
            && let Some(key) = self.pop_blocked(conn)
        {
            self.serve_layout(key, lookups, env);
        }
    }

    /// Sends the session's layout if the client lacks it, or arranges to do so later.
    fn serve_layout(&mut self, key: SessionKey, lookups: &mut Lookups, env: &mut SessionEnv<'_>) {
        let Some((topic, stage)) = self.get(key) else { return };
        if env.router.out.work.is_spent() {
            return self.set_due(key, Some(env.now.mono));
        }
        env.router.out.work.add(SESSION_UNITS);
        if !env.router.out.writable(key.0) {
            return self.block(key); // I1
        }
        let current = env.router.core.directory.partitions(&topic);
        let outcome = match stage {
            LayoutStage::Requested { create_if_missing } => {
                self.resolve_layout(key, &topic, create_if_missing, lookups, env)
            }
            LayoutStage::Creating => Ok(()),
            LayoutStage::Created { partitions } => self.send_layout(key, &topic, current.unwrap_or(partitions), env),
            LayoutStage::Sent { partitions } => match current {
                Some(current) if current != partitions => self.send_layout(key, &topic, current, env),
                // The clients of a deleted topic learn that from its partitions.
                Some(_) | None => Ok(()),
            },
        };
        if let Err(error) = outcome {
            self.fail_layout(key, error, env);
        }
    }

    /// A missing topic that the policy makes partitioned is created here: the client would create it anyway when it attaches to
    /// the only segment, and then use all partitions through that one.
    fn resolve_layout(
        &mut self,
        key: SessionKey,
        topic: &TopicName,
        create: bool,
        lookups: &mut Lookups,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let (conn, session_id) = key;
        env.authorize(conn, Operation::Lookup, Object::Topic(topic))?;
        if env.take_lookup(conn, &Ok(topic.clone())).is_err() {
            self.retry_later(env.now.mono, key); // I2
            return Ok(());
        }
        env.require_namespace(topic)?;
        match Lookups::partitions_of(topic, create && env.may_auto_create(conn, topic), env) {
            Ok(Partitions::Known(partitions)) => self.send_layout(key, topic, partitions, env),
            Ok(Partitions::ToCreate(_, partitions)) => {
                self.set_stage(key, LayoutStage::Creating);
                lookups.create_partitioned(conn, Requester::ScalableLookup { session_id }, topic, partitions, env)
            }
            Err((ErrorCode::TopicNotFound, _)) => {
                Err((ErrorCode::TopicNotFound, format!("topic {topic} does not exist; create it first")))
            }
            Err(error) => Err(error),
        }
    }

    fn send_layout(
        &mut self,
        key: SessionKey,
        topic: &TopicName,
        partitions: u32,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let (conn, session_id) = key;
        env.authorize(conn, Operation::Lookup, Object::Topic(topic))?; // I1
        let outcome = Ok(Box::new(TopicLayout { topic: topic.clone(), partitions }));
        let sent = env.router.out.emit_if_fits(
            conn,
            ClientEvent::Layout { session_id, outcome },
            env.router.core.options.message_bytes_max,
        );
        let (Ok(bytes) | Err(TooLarge { bytes, .. })) = sent;
        env.router.out.work.add(bytes / BYTES_PER_UNIT);
        if let Err(TooLarge { bytes_max, .. }) = sent {
            let text = format!(
                "the layout of the {partitions} partitions of {topic} has {bytes} bytes, and clients read at most {bytes_max}; \
                 use fewer partitions, or raise the maximum message size"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        self.set_stage(key, LayoutStage::Sent { partitions });

        Ok(())
    }

    /// An error ends the session on both sides.
    fn fail_layout(&mut self, key: SessionKey, error: BrokerError, env: &mut SessionEnv<'_>) {
        self.close(key);
        env.router.out.emit(key.0, ClientEvent::Layout { session_id: key.1, outcome: Err(error) });
    }
}

fn require_whole_persistent_topic(topic: &TopicName) -> Result<(), BrokerError> {
    let text = if !topic.is_persistent() {
        format!("the v5 client cannot use the non-persistent topic {topic}; use a persistent:// topic")
    } else if topic.partition().is_some() {
        format!("the v5 client cannot use the single partition {topic}; use {}", topic.partitioned())
    } else {
        return Ok(());
    };
    Err((ErrorCode::NotAllowed, text))
}
