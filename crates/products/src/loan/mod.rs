//! The arithmetic of credit, which knows no order and no account.
//!
//! [`Terms::schedule`] turns a principal into monthly payments, exact to the minor unit. No floating
//! point is used, so a quote and every replica get the same figures.
//! [`line::Line`] holds what a borrower owes, and bills it.

mod annual_rate;
mod day_count;
pub mod line;
mod rounding;
mod schedule;

pub use annual_rate::AnnualRate;
pub use day_count::DayCount;
pub use rounding::{Division, Parts, Remainder, Rounding};
pub use schedule::{Model, PERIODS_MAX, Period, Terms, TermsError};
