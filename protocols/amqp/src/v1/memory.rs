//! Bounds the memory of each connection, and of all connections of a namespace.

use crate::budget::{self, Limits};
use crate::v1::error::{Error, Result};
use crate::v1::limits::{CONNECTION_BYTES_MAX, NAMESPACE_BYTES_MAX};

pub(crate) type Budget = budget::Budget<MemoryLimits>;
pub(crate) type Reservation = budget::Reservation<MemoryLimits>;

#[derive(Clone, Default)]
pub(crate) struct MemoryLimits;

impl Limits for MemoryLimits {
    type Error = Error;

    fn error(text: &str) -> Error {
        Error::limit(text)
    }

    fn check(&self, connection: usize, namespace: usize) -> Result {
        // The last eighth is kept for connections that use little, so that a few cannot lock the others out.
        let is_large = connection > CONNECTION_BYTES_MAX / 16;
        let namespace_limit = if is_large { NAMESPACE_BYTES_MAX / 8 * 7 } else { NAMESPACE_BYTES_MAX };
        for (used, limit, owner) in
            [(connection, CONNECTION_BYTES_MAX, "connection"), (namespace, namespace_limit, "namespace")]
        {
            if used > limit {
                return Err(Error::limit(format!(
                    "the links, partly transferred messages and open transactions of this {owner} exceed {} MiB; \
                     close links or commit more often",
                    limit >> 20
                )));
            }
        }
        Ok(())
    }
}
