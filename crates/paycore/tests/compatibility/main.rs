//! The two release promises: programs written against a release keep working, and its data keeps opening.

mod sdk;

#[path = "../support/mod.rs"]
mod support;
