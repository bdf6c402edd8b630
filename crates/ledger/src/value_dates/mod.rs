//! Value dates: the day on which a posting counts, from feature level 3 on.
//!
//! A back-dated transfer is booked now, like any other. It moves today's balances and is part of today's
//! seal, so history is never rewritten. Its date is recorded beside it. A posting without a date counts on
//! the day of its booking, and stores nothing here.
//!
//! Money between shards carries the day on which it was sent. If it arrives or returns on another day, it
//! is dated like a back-dated transfer.
//!
//! | Module | Subject |
//! | --- | --- |
//! | `booking` | The checks, and what a dated journal records |
//! | `closing` | Whether money for a closed period is still in transit |
//! | `adjustments` | The tree that turns a booked balance into a balance by value date |
//! | `statement` | An account's postings in the order of their value dates |
//!
//! | Family | Parent | Children |
//! | --- | --- | --- |
//! | 190 | A transfer | Its tenant and date, for a reversal's check |
//! | 191 | An account | The date of each dated posting, in booking order |
//! | 192 | An account | Each dated posting, in the order of the dates |
//! | 193 | An account | The last posting of a run of dated ones, with the first |
//! | 194 | A node of an account's tree | Its versions |
//!
//! Invariants:
//! - An account's balance by value date on a day is the sum of its postings that count on that day or earlier.
//! - A payment's debit, credit and return count on one day, unless a value date applies to only some of them.
//! - A date applies only to the accounts of the tenant that gave it. No tenant can back-date another's books.

pub(crate) mod adjustments;
pub(crate) mod booking;
mod closing;
mod statement;

pub use self::adjustments::BalanceQuery;
pub use self::booking::PostingDates;
pub use self::statement::{StatementCursor, StatementRead, ValueLine, ValueStatement};
