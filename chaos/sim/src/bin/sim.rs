//! The simulator's binary: the only code in this crate that reads a real clock.

use std::process::ExitCode;
use std::time::Instant;

#[expect(
    clippy::disallowed_methods,
    reason = "for the time per seed and a campaign's time limit; no run depends on it"
)]
fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let started = Instant::now();
    sim::cli::main(&args, &|| started.elapsed())
}
