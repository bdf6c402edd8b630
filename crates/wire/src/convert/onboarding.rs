//! Merchants' services: their names, the requests that onboard them, and their views.

mod names;
mod requests;
mod views;

pub use names::{ServiceId, named_service, service_by_code, service_name};
pub use views::{abnormal_order, service};
pub(super) use views::{event, event_word};
