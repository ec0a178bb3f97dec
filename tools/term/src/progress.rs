//! A progress bar on standard error. It is drawn only at a terminal, and is erased when dropped.

use client::task::lock;
use indicatif::{ProgressBar, ProgressStyle, WeakProgressBar};
use std::sync::Mutex;
use std::time::Duration;

const REDRAW_INTERVAL: Duration = Duration::from_millis(250);

/// The bar on the screen.
static VISIBLE: Mutex<Option<WeakProgressBar>> = Mutex::new(None);

#[derive(Debug)]
pub struct Progress(ProgressBar);

impl Progress {
    /// For work whose total is known, or becomes known through [`Self::update`].
    pub fn bar(label: &str) -> Self {
        Self::start(label, "{prefix} [{wide_bar}] {percent:>3}%  {msg}{elapsed} elapsed, {eta} left")
    }

    /// For work of unknown size.
    pub fn spinner(label: &str) -> Self {
        Self::start(label, "{prefix} {spinner} {msg}{elapsed} elapsed")
    }

    fn start(label: &str, template: &str) -> Self {
        let style = ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar());
        let bar = ProgressBar::no_length().with_style(style.progress_chars("=> ").tick_chars("-\\|/ "));
        let bar = bar.with_prefix(label.to_owned());
        if !bar.is_hidden() {
            bar.enable_steady_tick(REDRAW_INTERVAL);
            *lock(&VISIBLE) = Some(bar.downgrade());
        }
        Self(bar)
    }

    /// Sets how much of the work is done, in any unit.
    pub fn update(&self, done: u64, total: u64) {
        if self.0.length() != Some(total) {
            self.0.set_length(total);
        }
        self.0.set_position(done.min(total));
    }

    /// Sets the text beside the bar.
    pub fn describe(&self, text: std::fmt::Arguments<'_>) {
        if !self.0.is_hidden() {
            self.0.set_message(format!("{text}, "));
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

/// Hides the bar while `write` writes whole lines.
pub(crate) fn suspend<T>(write: impl FnOnce() -> T) -> T {
    let visible = lock(&VISIBLE).as_ref().and_then(WeakProgressBar::upgrade);
    match visible {
        Some(bar) => bar.suspend(write),
        None => write(),
    }
}
