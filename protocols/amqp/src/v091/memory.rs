//! Bounds the memory of channels, partial messages and transactions, per connection and per namespace.

use crate::budget::{self, Limits};
use crate::v091::exception::{Code, Exception, Result};
use crate::v091::limits::{CONNECTION_BYTES_MAX, CONNECTION_BYTES_MIN, NAMESPACE_BYTES_MAX};

pub(crate) type Budget = budget::Budget<MemoryLimits>;
pub(crate) type Reservation = budget::Reservation<MemoryLimits>;

#[derive(Clone, Default)]
pub(crate) struct MemoryLimits {
    /// A connection may hold one message of this size beyond its limit.
    pub message_bytes_max: usize,
}

impl Limits for MemoryLimits {
    type Error = Exception;

    fn error(text: &str) -> Exception {
        Code::RESOURCE_ERROR.because(text)
    }

    fn check(&self, connection: usize, namespace: usize) -> Result {
        let (scope, limit) = if connection.saturating_sub(self.message_bytes_max) > CONNECTION_BYTES_MAX {
            ("connection", CONNECTION_BYTES_MAX)
        } else if connection > CONNECTION_BYTES_MIN && namespace > NAMESPACE_BYTES_MAX {
            ("virtual host", NAMESPACE_BYTES_MAX)
        } else {
            return Ok(());
        };
        Err(Code::RESOURCE_ERROR.because(format!(
            "the {scope} holds more than {} MiB in channels, partial messages and transactions; commit more often",
            limit >> 20
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_namespace_still_serves_small_connections() {
        let namespace = Budget::default();
        let connect = || namespace.for_connection(MemoryLimits::default(), Default::default()).reserve(0).unwrap();
        let mut large: Vec<_> = (0..NAMESPACE_BYTES_MAX / CONNECTION_BYTES_MAX).map(|_| connect()).collect();
        large.iter_mut().for_each(|each| each.resize(CONNECTION_BYTES_MAX).unwrap());
        let mut small = connect();
        small.resize(CONNECTION_BYTES_MIN).unwrap();
        assert!(small.resize(CONNECTION_BYTES_MIN + 1).unwrap_err().text.contains("virtual host"));
        large.pop();
        small.resize(CONNECTION_BYTES_MAX).unwrap();
    }
}
