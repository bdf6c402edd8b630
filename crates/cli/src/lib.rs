//! The commands of users and operators.
//!
//! A command reads its flags, calls the cluster through a public API, and shows the answer. It decides nothing about money.
//! Backups have a module of their own, and file import is the `import` crate.

mod archive_check;
mod backup;
pub mod commands;
