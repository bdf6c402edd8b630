//! Listing bank payments in suspense.

use ledger::{Currency, Time};
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::posted::time;
use crate::views::money;

/// A bank payment in suspense.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuspenseCase {
    /// The reference to pass to [`Client::clear_suspense`].
    pub reference: String,
    /// The bank. Empty unless the payment belongs to the operator, or to the tenant that the operator is acting for.
    pub bank: String,
    /// The card: `banks/BANK/cards/TOKEN`. Empty in the same cases as `bank`.
    pub card: String,
    /// The currency.
    pub currency: Currency,
    /// The amount, in minor units.
    pub amount: i64,
    /// True for a receivable, false for a payable.
    pub is_collected: bool,
    /// When it was booked, in log time.
    pub booked_at: Time,
}

impl SuspenseCase {
    fn read(case: v1::SuspenseCase) -> Option<Self> {
        let v1::SuspenseCase { reference, bank, card, amount, is_collected, book_time } = case;
        let (amount, currency) = money(amount.as_ref())?;
        let booked_at = time(book_time.as_ref())?;
        Some(Self { reference, bank, card, currency, amount, is_collected, booked_at })
    }
}

impl Client {
    /// Lists all open suspense items in a currency, oldest first. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn suspense(&self, currency: Currency) -> Result<Vec<SuspenseCase>, Error> {
        let (mut all, mut page_token) = (Vec::new(), String::new());
        loop {
            let currency_code = currency.code().to_owned();
            let request = v1::ListSuspenseRequest { currency_code, page_size: 0, page_token };
            let page = self.read(request).await?;
            for case in page.cases {
                all.push(SuspenseCase::read(case).ok_or(Error::Unreadable("suspense"))?);
            }
            if page.next_page_token.is_empty() {
                return Ok(all);
            }
            page_token = page.next_page_token;
        }
    }
}
