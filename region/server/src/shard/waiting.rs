//! Inputs of clients that wait for their tenant's turn on the node's thread.
//!
//! **What**  While several tenants are at work, each pays with the time that its inputs take: commands, acknowledgements, and the
//! dispatch that permits and free sockets set off. Answers of disks, metadata and other nodes never wait here.
//!
//! **Invariants**
//! - I1  the inputs of one connection keep their order: it changes its payer only while none of them waits.

use super::ShardInput;
use base::FixedMap;
use broker::io::{ClientInput, ConnId};
use broker::payers::{Payer, Share};
use node::Input;
use std::time::Duration;
use tenancy::Turns;

/// What a tenant of weight 1 has in a round, in nanoseconds.
const QUANTUM_NS: u32 = 50_000;
/// What takes longer was probably interrupted by another thread, which is not its tenant's fault.
const COST_MAX: Duration = Duration::from_millis(1);
/// Frames that are handled without a look at other tenants.
const PIECE_FRAMES: usize = 32;
/// From so many on, however they are cut, further inputs stay in the channel.
const WAITING_MAX: usize = 8192;

pub(super) struct Waiting {
    turns: Turns<Payer, ShardInput>,
    /// Who pays for the inputs of a connection that wait, and how many they are.
    by_conn: FixedMap<ConnId, (Share, usize)>,
    /// What waits and is not the end of its input.
    pieces: usize,
}

fn conn_of(input: &ShardInput) -> Option<ConnId> {
    match input {
        ShardInput::Frames { conn, .. }
        | ShardInput::Asks { conn, .. }
        | ShardInput::ConnClosed { conn }
        | ShardInput::Node(Input::Client(
            ClientInput::Frames { conn, .. } | ClientInput::Garbage { conn, .. } | ClientInput::Written { conn, .. },
        )) => Some(*conn),
        _ => None,
    }
}

impl Waiting {
    pub(super) fn new() -> Self {
        Self { turns: Turns::new(QUANTUM_NS), by_conn: FixedMap::default(), pieces: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.turns.len() - self.pieces >= WAITING_MAX
    }

    /// Gives back what has no payer.
    pub(super) fn offer(&mut self, input: ShardInput, share_of: impl FnOnce(ConnId) -> Share) -> Option<ShardInput> {
        if matches!(input, ShardInput::Http { .. }) {
            self.turns.push(Payer::OPERATORS, 1, input);
            return None;
        }
        let Some(conn) = conn_of(&input) else { return Some(input) };
        let (share, count) = self.by_conn.entry(conn).or_insert_with(|| (share_of(conn), 0)); // I1
        let mut push = |input| {
            *count += 1;
            self.turns.push(share.payer, share.weight, input);
        };
        match input {
            ShardInput::Frames { conn, frames, permit } if frames.len() > PIECE_FRAMES => {
                let mut rest = frames.into_iter();
                while rest.len() > PIECE_FRAMES {
                    self.pieces += 1;
                    let frames = rest.by_ref().take(PIECE_FRAMES).collect();
                    push(ShardInput::Node(Input::Client(ClientInput::Frames { conn, frames })));
                }
                push(ShardInput::Frames { conn, frames: rest.collect(), permit });
            }
            whole => push(whole),
        }
        None
    }

    /// The next input; its payer is to be charged.
    pub(super) fn pop(&mut self) -> Option<(Payer, ShardInput)> {
        let (payer, input) = self.turns.pop()?;
        self.pieces -= usize::from(matches!(input, ShardInput::Node(Input::Client(ClientInput::Frames { .. }))));
        if let Some(conn) = conn_of(&input) {
            let Some((_, count)) = self.by_conn.get_mut(&conn) else { panic!("Waiting I1: what waits is counted") };
            *count -= 1;
            if *count == 0 {
                self.by_conn.remove(&conn);
            }
        }
        Some((payer, input))
    }

    pub(super) fn charge(&mut self, payer: Payer, took: Duration) {
        self.turns.charge(payer, u64::try_from(took.min(COST_MAX).as_nanos()).unwrap_or(u64::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use std::sync::Arc;
    use tokio::sync::Semaphore;
    use wire::frame::RawFrame;

    const NOISY: Share = Share { payer: Payer::NOBODY, weight: 1 };
    const QUIET: Share = Share { payer: Payer::OPERATORS, weight: 1 };

    fn frames(conn: u64, count: u8, ahead: &Arc<Semaphore>) -> ShardInput {
        let frames = (0..count).map(|number| RawFrame { command: Bytes::from(vec![number]), payload: None }).collect();
        ShardInput::Frames { conn: ConnId(conn), frames, permit: Arc::clone(ahead).try_acquire_owned().unwrap() }
    }

    /// Connection and number of its first frame; `None` for its end.
    fn serve(waiting: &mut Waiting) -> Option<(u64, Option<u8>)> {
        let (payer, input) = waiting.pop()?;
        waiting.charge(payer, COST_MAX);
        let first = match &input {
            ShardInput::Frames { frames, .. } | ShardInput::Node(Input::Client(ClientInput::Frames { frames, .. })) => {
                Some(frames[0].command[0])
            }
            _ => None,
        };
        Some((conn_of(&input)?.0, first))
    }

    #[test]
    fn another_tenant_gets_between_the_pieces_of_a_flood_whose_end_stays_behind_them() {
        let (mut waiting, ahead) = (Waiting::new(), Arc::new(Semaphore::new(2)));
        assert!(waiting.offer(frames(1, 70, &ahead), |_| NOISY).is_none());
        assert_eq!(serve(&mut waiting), Some((1, Some(0))));
        waiting.offer(ShardInput::ConnClosed { conn: ConnId(1) }, |_| QUIET);
        waiting.offer(frames(2, 1, &ahead), |_| QUIET);
        assert!(waiting.offer(ShardInput::Shutdown, |_| QUIET).is_some());
        assert_eq!(
            (serve(&mut waiting), ahead.available_permits()),
            (Some((2, Some(0))), 1),
            "the flood's reader waits"
        );
        let rest: Vec<_> = std::iter::from_fn(|| serve(&mut waiting)).collect();
        assert_eq!(rest, [(1, Some(32)), (1, Some(64)), (1, None)], "Waiting I1");
        assert!(waiting.by_conn.is_empty() && waiting.pieces == 0);
    }

    #[test]
    fn a_hundred_connections_that_are_as_far_ahead_as_they_may_be_leave_room() {
        let (mut waiting, ahead) = (Waiting::new(), Arc::new(Semaphore::new(3_200)));
        (0..3_200).for_each(|lot| drop(waiting.offer(frames(lot % 100, 100, &ahead), |_| NOISY)));
        assert!(!waiting.is_full());
    }
}
