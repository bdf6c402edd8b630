//! Service orders, authorizations of services and funding orders.

mod requests;
mod views;

pub use requests::{
    KnownService, authorize_service, new_service_order, request_return, service_order_by_number,
    service_order_id,
};
pub(super) use views::{event, event_word};
pub use views::{funding_order, service_authorization, service_order, service_order_state};
