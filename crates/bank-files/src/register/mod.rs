//! The register: an append-only log of what the bank has reported, and of what was decided about it.
//!
//! `record` has the stored forms, `known` what they add up to, and `log` keeps them in bookmarks. `earlier` reads the
//! records that held a wire's text.

mod earlier;
mod known;
mod log;
mod looks;
mod record;
mod watch;

pub(crate) use known::{Item, Known};
pub(crate) use log::Register;
pub(crate) use looks::{Looks, Mark};
pub(crate) use record::{
    Action, Decision, Movement, Origin, Part, Record, Share, Step, Stretch, Target, Unknown,
};
