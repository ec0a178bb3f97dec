//! The simulator's binary: the only code in this crate that reads a real clock, and only for the time budget.

use std::process::ExitCode;
use std::time::{Duration, Instant};

/// Returns a check for remaining time; `--cluster-minutes` counts from its first call.
#[expect(clippy::disallowed_methods, reason = "how long the campaign of a slow machine lasts, and nothing in a seed")]
fn until(minutes: Option<u64>) -> impl FnMut() -> bool {
    let (time, mut began) = (minutes.map(|minutes| Duration::from_secs(60 * minutes)), None);
    move || time.is_none_or(|time| began.get_or_insert_with(Instant::now).elapsed() < time)
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let minutes = sim::cli::number(&args, "--cluster-minutes");
    sim::cli::main(&args, &mut until(minutes))
}
