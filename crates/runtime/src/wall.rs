//! The wall clock, for every time that matters to money: stamps, idempotency keys, payment codes and bank days.
//!
//! The kernel has one wall clock for all processes, so a test cannot set it for one of them. A planted build therefore adds
//! an offset: the signed number of milliseconds in the file that `PAYCORE_CLOCK_FILE` names. The file is read on every call,
//! so a test may change it while the process runs. Other builds never look at the variable.
//!
//! Times that another system compares with its own clock (certificates, signatures, traces) do not come from here.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// This process's wall clock, in milliseconds since 1970-01-01 UTC. It may jump in either direction.
#[must_use]
pub fn wall_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX).saturating_add_signed(offset_ms())
}

#[must_use]
pub fn wall_time() -> SystemTime {
    UNIX_EPOCH.checked_add(Duration::from_millis(wall_ms())).unwrap_or(UNIX_EPOCH)
}

#[cfg(not(feature = "planted"))]
const fn offset_ms() -> i64 {
    0
}

/// A file that is missing or holds no number means no offset.
#[cfg(feature = "planted")]
fn offset_ms() -> i64 {
    static FILE: std::sync::LazyLock<Option<std::ffi::OsString>> =
        std::sync::LazyLock::new(|| std::env::var_os("PAYCORE_CLOCK_FILE"));
    let text = FILE.as_ref().and_then(|file| std::fs::read_to_string(file).ok());
    text.and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}
