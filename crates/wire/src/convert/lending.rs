//! The lender's view of consumer credit: the portfolio, work lists and imported loans.

mod import;
mod portfolio;
mod work;

pub use import::LoanImport;
pub use portfolio::{figures, portfolio_row, sum_by_product};
pub use work::{LineWork, appeals, application};
