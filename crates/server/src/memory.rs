//! How a node has its memory: in huge pages, and what it frees it keeps for a while.
//!
//! A busy node frees some hundred megabytes with each spill, and needs them again within seconds. mimalloc would give it back to the
//! system after a second, which then has every page faulted in and cleared anew; in a virtual machine its host may do the same. Huge pages
//! it asks for by itself, and they pay only where they stay.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// mimalloc's setting of how long freed memory is kept, in milliseconds.
const PURGE_DELAY: &str = "MIMALLOC_PURGE_DELAY";

/// Five minutes: some checkpoints of a busy shard.
const PURGE_DELAY_MS: &str = "300000";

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
