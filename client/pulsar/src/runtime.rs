//! Single-threaded async runtime for simple commands.

use crate::exit::Failure;

/// Runs a future on this thread.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| Failure::io("cannot start a runtime", error))?.block_on(future)
}
