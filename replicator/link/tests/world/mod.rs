//! Seeded single-threaded simulation of one link: an origin log, a sender with a durable cursor, a channel that may lose,
//! duplicate, reorder and disconnect, and a replica with a receiver. Both ends may crash.
//!
//! The checker runs after every effect and sees all state:
//! - C1  the replica is the forwarded subsequence of the origin's log: in order, none twice, none missing, same bytes.
//! - C2  the cursor never covers an entry that is to be forwarded and is not durable in the replica.
//! - C3  bytes in flight stay within the window and the credit, or one entry alone.
//! - C4  after the faults end everything arrives and the lag is zero.
//! - C5  no alarm without its cause: none at all on a channel that only disconnects.

mod origin;
mod remote;
mod run;

pub(crate) use origin::Disposition;
pub(crate) use run::World;

/// A checker's failure message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Violation(pub String);

pub(crate) type Check = Result<(), Violation>;

pub(crate) fn violation<T>(text: impl Into<String>) -> Result<T, Violation> {
    Err(Violation(text.into()))
}

/// The fault rates and limits of one run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup {
    pub(crate) steps: u32,
    /// Percentage of frames that are lost, duplicated, or reordered.
    pub(crate) lose: u64,
    pub(crate) repeat: u64,
    pub(crate) reorder: u64,
    /// One step in so many cuts the connection, crashes a side; 0 = never.
    pub(crate) cut_one_in: u64,
    pub(crate) crash_one_in: u64,
    /// Per cent of entries that the remote topic has no room for.
    pub(crate) reject: u64,
    /// Percentage of entries that are not forwarded, and of those for which that is decided anew at every read.
    pub(crate) skip: u64,
    pub(crate) flapping: u64,
    pub(crate) window_bytes_max: u64,
    pub(crate) credit_bytes: u64,
    /// Whether the origin trims what its cursor has passed.
    pub(crate) trim: bool,
}

impl Setup {
    /// A channel like QUIC's: in order, nothing lost, cut at any time.
    pub(crate) fn cutting() -> Self {
        Self {
            steps: 600,
            lose: 0,
            repeat: 0,
            reorder: 0,
            cut_one_in: 60,
            crash_one_in: 80,
            reject: 3,
            skip: 30,
            flapping: 0,
            window_bytes_max: 4_000,
            credit_bytes: 3_000,
            trim: true,
        }
    }

    /// A channel that does everything that a network can do.
    pub(crate) fn lossy() -> Self {
        Self { lose: 5, repeat: 5, reorder: 20, ..Self::cutting() }
    }

    pub(crate) fn is_ordered(&self) -> bool {
        self.lose == 0 && self.repeat == 0 && self.reorder == 0
    }
}
