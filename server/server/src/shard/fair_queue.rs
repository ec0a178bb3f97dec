//! Fair scheduling of client inputs across tenants on the node thread.
//!
//! While several tenants are active, each is charged the time that its inputs take: commands, acknowledgements, and the dispatch
//! that permits and writable sockets trigger. That includes the clients that other nodes relay. Responses from disks, metadata and
//! other nodes bypass this queue.
//!
//! **Invariants**
//! - I1  the inputs of one connection stay in order: its scheduling class changes only while none of them is queued.

use crate::node_handle::ShardInput;
use api::io::{ClientInput, ConnId};
use base::FixedMap;
use context::limits::cpu::LONG_STEP;
use context::scheduling::{SchedulingClass, Share};
use node::{Input, RelayInput};
use std::time::Duration;
use tenancy::DeficitRoundRobin;

/// The time per round for a tenant of weight 1.
const QUANTUM_NS: u32 = 50_000;
/// Maximum charge for an input whose CPU time was not read: it may have been preempted, which is not the tenant's fault.
const COST_MAX: Duration = Duration::from_millis(1);
/// Frames handled before another tenant may run.
const CHUNK_FRAMES: usize = 32;
/// With this many inputs queued (not counting their chunks), further inputs stay in the channel.
const QUEUED_MAX: usize = 8192;

pub(super) struct FairQueue {
    round_robin: DeficitRoundRobin<SchedulingClass, ShardInput>,
    /// The scheduling class and number of each connection's queued inputs.
    by_conn: FixedMap<ConnId, (Share, usize)>,
    /// Queued chunks other than the last of each input.
    extra_chunks: usize,
}

fn conn_of(input: &ShardInput) -> Option<ConnId> {
    match input {
        ShardInput::Frames { conn, .. }
        | ShardInput::Requests { conn, .. }
        | ShardInput::ConnClosed { conn }
        | ShardInput::Node(Input::Relay(RelayInput::Serve { conn }))
        | ShardInput::Node(Input::Client(
            ClientInput::Frames { conn, .. }
            | ClientInput::Requests { conn, .. }
            | ClientInput::Buffered { conn, .. }
            | ClientInput::Malformed { conn, .. }
            | ClientInput::Written { conn, .. },
        )) => Some(*conn),
        ShardInput::RemoteOpened { id, .. } | ShardInput::Node(Input::Relay(RelayInput::Client { id, .. })) => {
            Some(id.conn)
        }
        _ => None,
    }
}

impl FairQueue {
    pub(super) fn new() -> Self {
        Self { round_robin: DeficitRoundRobin::new(QUANTUM_NS), by_conn: FixedMap::default(), extra_chunks: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.round_robin.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.len() >= QUEUED_MAX
    }

    pub(super) fn len(&self) -> usize {
        self.round_robin.len() - self.extra_chunks
    }

    /// Queues an input, or returns it if it has no scheduling class.
    pub(super) fn offer(&mut self, input: ShardInput, share_of: impl FnOnce(ConnId) -> Share) -> Option<ShardInput> {
        if matches!(input, ShardInput::Http { .. }) {
            self.round_robin.push(SchedulingClass::ADMIN, 1, input);
            return None;
        }
        let Some(conn) = conn_of(&input) else { return Some(input) };
        let (share, count) = self.by_conn.entry(conn).or_insert_with(|| (share_of(conn), 0)); // I1
        let mut push = |input| {
            *count += 1;
            self.round_robin.push(share.class, share.weight, input);
        };
        match input {
            ShardInput::Frames { conn, frames, permit } if frames.len() > CHUNK_FRAMES => {
                let mut rest = frames.into_iter();
                while rest.len() > CHUNK_FRAMES {
                    self.extra_chunks += 1;
                    let frames = rest.by_ref().take(CHUNK_FRAMES).collect();
                    push(ShardInput::Node(Input::Client(ClientInput::Frames { conn, frames })));
                }
                push(ShardInput::Frames { conn, frames: rest.collect(), permit });
            }
            whole => push(whole),
        }
        None
    }

    /// Queues one turn of a relayed client. Its requests stay in the relay until then.
    pub(super) fn push_relayed(&mut self, conn: ConnId, share: Share) {
        self.offer(ShardInput::Node(Input::Relay(RelayInput::Serve { conn })), |_| share);
    }

    /// The next input and the class to charge for it.
    pub(super) fn pop(&mut self) -> Option<(SchedulingClass, ShardInput)> {
        let (class, input) = self.round_robin.pop()?;
        self.extra_chunks -= usize::from(matches!(input, ShardInput::Node(Input::Client(ClientInput::Frames { .. }))));
        if let Some(conn) = conn_of(&input) {
            let Some((_, count)) = self.by_conn.get_mut(&conn) else {
                panic!("FairQueue I1: queued inputs are counted")
            };
            *count -= 1;
            if *count == 0 {
                self.by_conn.remove(&conn);
            }
        }
        Some((class, input))
    }

    pub(super) fn charge(&mut self, class: SchedulingClass, took: Duration) {
        let cost = if took >= LONG_STEP { took } else { took.min(COST_MAX) };
        self.round_robin.charge(class, u64::try_from(cost.as_nanos()).unwrap_or(u64::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use std::sync::Arc;
    use tokio::sync::Semaphore;
    use wire::frame::RawFrame;

    const NOISY: Share = Share { class: SchedulingClass::UNASSIGNED, weight: 1 };
    const QUIET: Share = Share { class: SchedulingClass::ADMIN, weight: 1 };

    fn frames(conn: u64, count: u8, permits: &Arc<Semaphore>) -> ShardInput {
        let frames = (0..count).map(|number| RawFrame { command: Bytes::from(vec![number]), payload: None }).collect();
        ShardInput::Frames { conn: ConnId(conn), frames, permit: Arc::clone(permits).try_acquire_owned().unwrap() }
    }

    /// The next input's connection and first frame number; `None` as the number for a close.
    fn serve(queue: &mut FairQueue) -> Option<(u64, Option<u8>)> {
        let (class, input) = queue.pop()?;
        queue.charge(class, COST_MAX);
        let first = match &input {
            ShardInput::Frames { frames, .. } | ShardInput::Node(Input::Client(ClientInput::Frames { frames, .. })) => {
                Some(frames[0].command[0])
            }
            _ => None,
        };
        Some((conn_of(&input)?.0, first))
    }

    #[test]
    fn another_tenant_runs_between_the_chunks_of_a_flood_whose_close_stays_last() {
        let mut queue = FairQueue::new();
        let permits = Arc::new(Semaphore::new(2));
        assert!(queue.offer(frames(1, 70, &permits), |_| NOISY).is_none());
        assert_eq!(serve(&mut queue), Some((1, Some(0))));
        queue.offer(ShardInput::ConnClosed { conn: ConnId(1) }, |_| QUIET);
        queue.offer(frames(2, 1, &permits), |_| QUIET);
        assert!(queue.offer(ShardInput::Shutdown, |_| QUIET).is_some());
        assert_eq!(
            (serve(&mut queue), permits.available_permits()),
            (Some((2, Some(0))), 1),
            "the flood's reader waits"
        );
        let rest: Vec<_> = std::iter::from_fn(|| serve(&mut queue)).collect();
        assert_eq!(rest, [(1, Some(32)), (1, Some(64)), (1, None)], "FairQueue I1");
        assert!(queue.by_conn.is_empty() && queue.extra_chunks == 0);
    }

    #[test]
    fn a_relayed_client_is_scheduled_with_its_tenant() {
        let mut queue = FairQueue::new();
        let permits = Arc::new(Semaphore::new(1));
        (1..=3).for_each(|conn| queue.push_relayed(ConnId(conn), NOISY));
        queue.offer(frames(9, 1, &permits), |_| QUIET);
        let order: Vec<_> = std::iter::from_fn(|| serve(&mut queue)).map(|(conn, _)| conn).collect();
        assert_eq!(order, [1, 9, 2, 3]);
    }

    #[test]
    fn a_hundred_saturated_connections_do_not_fill_the_queue() {
        let mut queue = FairQueue::new();
        let permits = Arc::new(Semaphore::new(3_200));
        (0..3_200).for_each(|lot| drop(queue.offer(frames(lot % 100, 100, &permits), |_| NOISY)));
        assert!(!queue.is_full());
    }
}
