//! Configuration that a process reads at startup.
//!
//! There are two kinds, with different owners:
//! - [`Settings`] belong to one machine or user: the endpoint, the node id, the output format. They
//!   are layered, from lowest to highest precedence: defaults, `/etc/paycore/config.toml`, the
//!   user's file, the environment (`PAYCORE__SECTION__KEY` and `PAYCORE_API_KEY`), flags.
//!   [`Layers`] records where each value came from.
//! - A [`Topology`] describes a cluster: its nodes, its gateways and their shared parameters. It is
//!   a single file, identical on every machine, and nothing overrides it.
//!
//! Both are strict, so that a misspelt setting is never silently ignored. An unknown key is an
//! error that suggests the closest valid key.
//!
//! A field's doc comment is its description in `docs/reference/configuration.md`, by way of
//! `ToSchema`. A path needs `#[schema(value_type = String)]`, and `#[serde(default = "f")]` needs
//! `#[schema(default = f)]` beside it.

mod archive;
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
pub use topology::{GatewaySpec, Store, StoreKind, Topology};
