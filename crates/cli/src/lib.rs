//! The commands of users and operators.
//!
//! A command reads its flags, calls the cluster through a public API, and shows the answer. It decides nothing about money.
//! File import and backups are large enough to have modules of their own.

mod backup;
pub mod commands;
mod history;
mod import;
