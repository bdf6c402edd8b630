//! Configuration: what a process is told before it starts.
//!
//! Two kinds, kept apart because they have different owners:
//! - [`Settings`] belong to one machine or one person: which endpoint, which node this is, how output looks. They come
//!   in layers, each above the one before: defaults, `/etc/paycore/config.toml`, the user's own file, the environment
//!   (`PAYCORE__SECTION__KEY`, and `PAYCORE_API_KEY`), flags. [`Layers`] remembers where each value came from.
//! - A [`Topology`] belongs to a cluster: its nodes, gateways, and how they deal with one another. It is one file, the
//!   same on every machine, with no layers above it.
//!
//! Both are strict: a key that nobody knows is an error that says which key was probably meant. A misspelt setting
//! that is silently ignored is the dearest kind.
//!
//! A field's doc comment is its description in `docs/reference/configuration.md`, by way of `ToSchema`. A path needs
//! `#[schema(value_type = String)]`, and `#[serde(default = "f")]` needs `#[schema(default = f)]` beside it.

mod banks;
mod callbacks;
mod charges;
mod layers;
mod passwords;
mod problem;
mod risk;
mod secret;
pub mod settings;
mod test_clock;
pub mod threads;
pub mod tls;
pub mod topology;

pub use banks::BankSpec;
pub use callbacks::WebhookTransport;
pub use layers::{Flag, check_file};
pub use layers::{Layers, config_home};
pub use passwords::PasswordSpec;
pub use problem::{Problem, check_toml, nearest};
pub use risk::{Fallback, RiskSpec};
pub use secret::read as read_secret;
pub use settings::{Log, Trace};
pub use settings::{LogFormat, Settings};
pub use test_clock::test_time;
pub use topology::{GatewaySpec, StoreKind, Topology};
