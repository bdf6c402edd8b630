//! The import of a running loan, and the record that keeps it from being imported twice.
//!
//! The lender paid the loan out before, so its principal is posted against the lender's funding.

use bincode::{Decode, Encode};
use ledger::{
    Directory, Effect, Family, Feature, OrderId, Parent, Present, Rejection, Time, codec,
};

use super::Terms;
use super::draft::Draft;
use super::journal::Route;
use crate::feature::has_safeguards;
use crate::loan::line::{Autopay, Grant, ImportError, ImportedLoan, Line, Past, RunningLoan};
use crate::model::calendar::BusinessDate;
use crate::tables::CreditProduct;

pub const LOAN_ID_BYTES_MAX: usize = 64;

/// One [`ImportedLoan`] under each line and loan id.
const IMPORTS: Family = Family(118);

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Import {
    /// Its id in the lender's books.
    pub id: String,
    pub loan: RunningLoan,
}

impl Import {
    /// The parent of the record that marks this loan as imported.
    #[must_use]
    pub fn parent(&self, line: OrderId) -> Parent {
        Parent::named(IMPORTS, &(line, &self.id))
    }
}

impl Terms {
    /// The line that these terms would open, without the checks of the wallet and the person.
    ///
    /// # Errors
    /// When there is no such product, or it does not allow the billing day.
    pub fn new_line(&self, directory: &Directory, now: Time) -> Result<Line, Rejection> {
        let options = CreditProduct::at(directory, &self.product, now);
        let options = options.ok_or(Rejection::CreditProductNotFound)?;
        let grant = Grant { limit: self.limit, exposure_elsewhere: 0 };
        let mut line = Line::open(options, self.bill_day, grant, BusinessDate::at(now))?.line;
        line.upgrade();
        if directory.has(Feature::CreditFacts) {
            line.start_facts(Past::default());
        }
        if directory.has(Feature::KeptCredits) {
            line.start_later_facts();
        }
        Ok(line)
    }
}

impl From<ImportError> for Rejection {
    /// The gateway validates a loan first and reports the details. An error here means that the
    /// line has changed since.
    fn from(error: ImportError) -> Self {
        if let ImportError::Refused(refusal) = error {
            refusal.into()
        } else {
            Self::CreditNotOffered
        }
    }
}

impl Draft<'_> {
    pub(super) fn import(
        &mut self,
        import: &Import,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        if !(1..=LOAN_ID_BYTES_MAX).contains(&import.id.len()) {
            return Err(Rejection::InvalidCommand);
        }
        let parent = import.parent(self.order.id);
        if present.newest(parent).is_some() {
            return Err(Rejection::OrderExists);
        }
        self.wallet(present)?.check_open()?;
        self.check_plan_room()?;
        let (outcome, imported): (_, ImportedLoan) = self.body.line.import(&import.loan)?;
        let mut record = Vec::new();
        codec::put_cold(&imported, &mut record);
        self.effects.push(Effect::Child(parent, record));
        self.body.used_on = Some(self.today());
        self.commit(outcome, Route::Imported);
        // The borrower's consent to autopay did not cover this debt.
        if self.body.line.autopay() != Autopay::Off && has_safeguards(self.order.tenant, present) {
            self.set_autopay(Autopay::Off, None, present)?;
        }
        Ok(())
    }
}
