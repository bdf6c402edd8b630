//! Readers of the files that a bank sends. Each refuses a file that does not add up, with its line.

mod camt;
mod codes;
mod elements;
mod fields;
mod file;
mod keywords;
mod mt940;
mod pain002;
#[cfg(test)]
mod tests;
mod trade_bill;
mod xml;

pub(crate) use codes::UNMARKED_RETURN;
pub use file::{BankFile, Content};
pub(crate) use pain002::{Status, StatusReport, Verdict};
