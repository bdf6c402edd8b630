//! How a mark of the credit record is withdrawn or corrected.

use bincode::{Decode, Encode};
use ledger::Sequence;

use crate::model::calendar::BusinessDate;

/// Which marks are amended, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Amendment {
    /// The lender withdraws a mark, or corrects its amount. A gateway has checked that the mark exists.
    Mark {
        /// The mark's position in the record.
        mark: Sequence,
        /// The corrected amount, in minor units. `None` withdraws the mark.
        amount: Option<u64>,
    },
    /// An upheld appeal withdraws the overdue marks of a bill, later ones included.
    Default {
        incident: u32,
        /// The day on which the bill defaulted.
        date: BusinessDate,
    },
    /// A case has cleared the defaults between two dates, both included.
    Cleared {
        /// The bill whose overdue marks are withdrawn. `None` withdraws every mark against the
        /// borrower between the dates.
        bill: Option<u32>,
        from: BusinessDate,
        until: BusinessDate,
    },
}
