//! Times that people write, as the API and the system take them.

use std::time::SystemTime;

/// A time before the system's earliest, which is 1601 on Windows, becomes 1970.
#[must_use]
pub fn system_time(time: jiff::Timestamp) -> SystemTime {
    time.try_into().unwrap_or(SystemTime::UNIX_EPOCH)
}
