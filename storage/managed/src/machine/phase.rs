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
    Deleting(Box<Removal>),
    Stopped(Stop),
}

/// Why a log has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    NotOpened,
    /// The open has taken the record over, and could not recover or read a ledger.
    Unreadable,
    Fenced,
    Closed,
    Deleted,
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
            Self::Stopped(Stop::NotOpened | Stop::Unreadable) => "not opened",
            Self::Stopped(Stop::Fenced) => "fenced",
            Self::Stopped(Stop::Closed) => "closed",
            Self::Stopped(Stop::Deleted) => "deleted",
        }
    }

    /// Checks that cursor requests are accepted.
    pub(super) fn check_open(&self) -> Result<(), CursorError> {
        let Self::Open = self else { return Err(CursorError::NotOpen { state: self.name() }) };
        Ok(())
    }

    pub(super) fn finish_close(&mut self, fx: &mut Fx) {
        *self = Self::Stopped(Stop::Closed);
        fx.push(ManagedEffect::Event(ManagedEvent::Closed));
    }

    pub(super) fn finish_delete(&mut self, result: Result<(), DeleteError>, fx: &mut Fx) {
        *self = Self::Stopped(Stop::Deleted);
        fx.push(ManagedEffect::Event(ManagedEvent::Deleted { result }));
    }
}
