//! Counts the work of a backup or a restore, for the caller's progress display.

use std::cell::Cell;

/// Called with the work done and the total, in an unspecified unit. After a retry, the work done may exceed the total.
pub type OnProgress<'a> = &'a dyn Fn(u64, u64);

pub(super) struct Meter<'a> {
    done: Cell<u64>,
    total: Cell<u64>,
    report: OnProgress<'a>,
}

impl<'a> Meter<'a> {
    pub(super) fn new(report: OnProgress<'a>) -> Self {
        Self { done: Cell::new(0), total: Cell::new(0), report }
    }

    pub(super) fn start(&self, total: u64) {
        self.done.set(0);
        self.total.set(total);
        self.advance(0);
    }

    pub(super) fn advance(&self, work: u64) {
        self.done.set(self.done.get() + work);
        (self.report)(self.done.get(), self.total.get());
    }
}
