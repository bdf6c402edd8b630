//! What the ledger asks of all products at once. Only this module knows every product.

mod card_requests;
mod guard;
mod owner;
mod personal;
mod registry;
mod restored_keys;
mod risk;

pub use owner::{has_merchant, merchant_of};
pub use registry::{Business, recipients};
