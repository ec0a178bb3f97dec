//! Indexes beside a topic's log, which are stored in ledgers: sorted runs, keys, compacted logs and delayed messages.

mod codec;
pub mod compacted;
pub mod delay;
pub mod keys;
pub mod runs;
