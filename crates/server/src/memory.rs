//! A node keeps the memory that it frees, so that its huge pages stay whole.
//!
//! A busy node frees some hundred megabytes with each spill, and needs them again within seconds. mimalloc would give them back to the
//! system, which must then fault in and clear every page anew. Giving back a part of a huge page also breaks it up, whatever the delay,
//! and that slows every look-up in a large table.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// mimalloc's setting of how long freed memory is kept, in milliseconds.
const PURGE_DELAY: &str = "MIMALLOC_PURGE_DELAY";

/// For ever.
const PURGE_DELAY_MS: &str = "-1";

/// Sets the delay, unless the operator has. mimalloc reads it before `main` begins and has no safe call for it, so the process becomes the
/// same program once more, with the same id and arguments: call this before anything else is done.
pub(super) fn keep_what_is_freed() {
    if env::var_os(PURGE_DELAY).is_some() {
        return;
    }
    let mut arguments = env::args_os();
    if let (Ok(program), Some(name)) = (env::current_exe(), arguments.next()) {
        let mut again = Command::new(program);
        // It returns only when it is refused, and then the node is merely slower.
        let _refused = again.arg0(name).args(arguments).env(PURGE_DELAY, PURGE_DELAY_MS).exec();
    }
}
