//! The lifecycle phase of a managed ledger, which decides what requests it accepts.

use crate::context::Fx;
use crate::open::Opening;
use crate::removal::Removal;
use crate::{CursorError, DeleteError, ManagedEffect, ManagedEvent};

#[derive(Debug)]
pub(super) enum Phase {
    Opening(Box<Opening>),
    Open,
    Closing {
        /// The owner has called `close`, not only `begin_close`.
        close_requested: bool,
    },
    Deleting(Removal),
    Stopped(&'static str),
}

impl Phase {
    /// Whether procedures may run.
    pub(super) fn is_running(&self) -> bool {
        matches!(self, Self::Open | Self::Closing { .. })
    }

    /// The phase as text, for error messages.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Opening(_) => "being opened",
            Self::Open => "open",
            Self::Closing { .. } => "being closed",
            Self::Deleting(_) => "being deleted",
            Self::Stopped(state) => state,
        }
    }

    /// Checks that cursor requests are accepted.
    pub(super) fn check_open(&self) -> Result<(), CursorError> {
        let Self::Open = self else { return Err(CursorError::NotOpen { state: self.name() }) };
        Ok(())
    }

    pub(super) fn finish_close(&mut self, fx: &mut Fx) {
        *self = Self::Stopped("closed");
        fx.push(ManagedEffect::Event(ManagedEvent::Closed));
    }

    pub(super) fn finish_delete(&mut self, result: Result<(), DeleteError>, fx: &mut Fx) {
        *self = Self::Stopped("deleted");
        fx.push(ManagedEffect::Event(ManagedEvent::Deleted { result }));
    }
}
