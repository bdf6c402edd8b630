//! Runs a command or a server on the calling thread.

use std::io;
use std::pin::Pin;

/// Runs a future to completion on a new single-threaded tokio runtime, even in a simulated build.
/// The future's type is erased, so the scheduler is compiled only once, at this crate's
/// optimisation level.
///
/// # Errors
/// When the runtime cannot start, usually for lack of file descriptors.
pub fn block_on(future: Pin<&mut dyn Future<Output = ()>>) -> io::Result<()> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(future);
    Ok(())
}
