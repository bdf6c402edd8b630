//! Consumer credit 消费信贷.
//!
//! [`Terms::schedule`] gives a loan's monthly payments, and [`line::Line`] holds what a borrower
//! owes. [`order`] puts a line on the ledger, and an [`application`] asks for one.

pub mod application;
pub mod order;
pub mod refund;

pub use crate::loan::{
    AnnualRate, DayCount, Division, Model, PERIODS_MAX, Parts, Period, Remainder, Rounding, Terms,
    TermsError, line,
};
