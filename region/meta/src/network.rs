//! Messages between metadata nodes, their transport, and openraft's network layer.

pub(crate) mod chunk_size;
pub(crate) mod chunking;
pub(crate) mod member_change;
pub(crate) mod messages;
pub(crate) mod peers;
pub(crate) mod transport;
