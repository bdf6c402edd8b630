//! What customers, lenders and the operator rely on. No promise computes a bill or a charge by the
//! product's rules: it compares what was shown, agreed and paid.

mod cases;
mod collection;
mod figures;
mod gains;
mod grants;
mod judge;

pub(crate) use judge::{Findings, Judge, Promise, Rule, promise};
