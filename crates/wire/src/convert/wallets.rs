//! Protected wallets: requests, the payments that they name, and responses.

pub mod device_keys;
mod methods;
mod payment;
mod requests;
mod views;

pub use methods::enable_method;
pub(super) use requests::ttl;
pub use requests::{NewAuthorization, NewStanding, unprotect_wallet};
pub use views::protection;
pub(super) use views::{event, event_word, standing};
