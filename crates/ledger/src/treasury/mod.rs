//! Money that does not come from a customer: overdrafts, tenants' own assets, and the operator's income.
//!
//! | Module | Subject |
//! | --- | --- |
//! | `overdraft` | Accounts that may go below zero, and their limits |
//! | `caps` | The meta group's cap on the sum of a tenant's limits |
//! | `lending` | The cap on what a tenant's credit lines have out |
//! | `assets` | Which assets a tenant has |
//! | `income` | Paying out what fees and interest have earned |
//! | `message` | The messages between groups about these |
//!
//! All of it needs feature level 3, and `lending` level 4.

pub(crate) mod assets;
mod caps;
pub(crate) mod income;
pub(crate) mod lending;
pub(crate) mod message;
pub(crate) mod overdraft;
