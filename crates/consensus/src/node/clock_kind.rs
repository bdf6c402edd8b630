//! Whether a data directory belongs to a cluster with a test clock. That is decided once, when the directory is created.
//!
//! An empty file marks such a directory. It is written before the roster, so a directory that has a roster and no mark was
//! created with the real clock.

use std::path::Path;

use super::OpenError;
use super::data_dir::create_mark;
use crate::peers::register;

const MARK: &str = "TEST_CLOCK";

#[must_use]
pub fn has_test_clock(data_dir: &Path) -> bool {
    data_dir.join(MARK).exists()
}

/// Marks a new directory if it is to have a test clock, and refuses one that was created with the other kind of clock.
pub(super) fn check_or_mark(data_dir: &Path, wants_test_clock: bool) -> Result<(), OpenError> {
    match (wants_test_clock, data_dir.join(MARK).try_exists()?) {
        (true, true) | (false, false) => Ok(()),
        (false, true) => Err(OpenError::CreatedWithTestClock),
        (true, false) if data_dir.join(register::NAME).try_exists()? => {
            Err(OpenError::CreatedWithRealClock)
        }
        (true, false) => Ok(create_mark(data_dir, MARK)?),
    }
}
