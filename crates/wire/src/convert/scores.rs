//! Pay Score: requests, the customer's report and history, and events.

mod events;
mod requests;
mod views;

pub(super) use events::{event, event_word};
pub use requests::{NewScore, count_earlier, decides_appeal};
pub use views::{change, incident_name, report};
