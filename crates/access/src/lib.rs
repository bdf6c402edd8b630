//! Who may connect and call: TLS, the admission of connections, API keys with their rate limits, and webhook keys.
//!
//! Nodes, gateways and the CLI share this crate, so it knows nothing of routing or of the API's methods.

mod api_key;
mod callbacks;
mod device;
mod incoming;
pub mod keyring;
mod rate;
mod secrets;
pub mod tls;
mod token;

pub use api_key::{ApiKey, KeyMac, MacKey};
pub use callbacks::{Callbacks, EndpointKeys, is_private};
pub use device::{PasskeyOrigins, is_on_curve};
pub use incoming::{Connection, Incoming, Port, Remote, Shown, connections, deal};
pub use keyring::Keyring;
pub use rate::Bucket;
pub use secrets::{ALSO_ACCEPTED_MAX, Secrets};
pub use token::{Token, TokenKind, TokenLimits};
