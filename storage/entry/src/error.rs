//! The error of reading or checking an entry.

use wire::payload::PayloadError;

/// Why a body has no view, or is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error(transparent)]
    Malformed(#[from] PayloadError),
    #[error("entry format {0} is unknown to this version")]
    UnknownFormat(u8),
    #[error("the record batch has magic {0}, and only 2 is supported; use a client for Kafka 0.11 or later")]
    UnsupportedMagic(u8),
    #[error("the record batch is invalid: {0}")]
    InvalidBatch(&'static str),
    #[error("the record batch has more than {max} {unit}; send smaller batches")]
    BatchTooLarge { max: usize, unit: &'static str },
}

impl EntryError {
    /// Whether the entry is well formed, but exceeds a limit.
    pub fn is_over_limit(&self) -> bool {
        matches!(
            self,
            Self::Malformed(PayloadError::TooManyProperties { .. } | PayloadError::TooManyRegions { .. })
                | Self::BatchTooLarge { .. }
        )
    }
}
