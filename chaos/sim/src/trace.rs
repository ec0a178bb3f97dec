//! The trace of a run: a hash, and optionally its lines.

use crate::queue::Time;
use std::fmt::{self, Write};

/// Hashes every line (FNV-1a) and keeps the lines, when asked to.
#[derive(Debug)]
pub struct Trace {
    hash: u64,
    keep: TraceMode,
    lines: Vec<String>,
}

/// What a run keeps of its trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TraceMode {
    /// No trace; writing one takes a fifth of the run time.
    Nothing,
    Hash,
    Lines,
}

struct Hasher<'a>(&'a mut u64);

impl Write for Hasher<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        *self.0 = fold(*self.0, text.as_bytes());
        Ok(())
    }
}

fn fold(hash: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

/// A short name for bytes in a trace.
pub fn digest(bytes: &[u8]) -> u64 {
    fold(0xcbf2_9ce4_8422_2325, bytes)
}

impl Trace {
    pub fn new(keep: TraceMode) -> Self {
        Self { hash: 0xcbf2_9ce4_8422_2325, keep, lines: Vec::new() }
    }

    /// Whether lines are of any use.
    pub fn is_kept(&self) -> bool {
        self.keep != TraceMode::Nothing
    }

    /// Adds one line.
    pub fn record(&mut self, at: Time, line: fmt::Arguments<'_>) {
        if !self.is_kept() {
            return;
        }
        // Writing to the hasher cannot fail.
        let _ = writeln!(Hasher(&mut self.hash), "{at} {line}");
        if self.keep == TraceMode::Lines {
            self.lines.push(format!("{:>6}.{:06} {line}", at / 1_000_000_000, at / 1000 % 1_000_000));
        }
    }

    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// The lines kept, oldest first.
    pub fn into_lines(self) -> Vec<String> {
        self.lines
    }
}
