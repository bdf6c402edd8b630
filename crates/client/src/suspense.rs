//! Banks' payments that wait in suspense, as the operator sees them.

use ledger::{Currency, Time};
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::posted::time;
use crate::views::money;

/// A bank's payment in suspense, with what [`Client::clear_suspense`] takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuspenseCase {
    /// What it is cleared by.
    pub reference: String,
    /// Its bank. Empty unless the payment is the operator's own, or the tenant's for whom he asks.
    pub bank: String,
    /// Its card, `banks/BANK/cards/TOKEN`; empty likewise.
    pub card: String,
    /// Its currency.
    pub currency: Currency,
    /// How much, in minor units.
    pub amount: i64,
    /// Whether somebody owes it; otherwise it is owed to somebody.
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
    /// Lists all that waits in suspense in a currency, the oldest first. Operators only.
    ///
    /// # Errors
    /// Why there is no answer.
    pub async fn suspense(&self, currency: Currency) -> Result<Vec<SuspenseCase>, Error> {
        let (mut all, mut page_token) = (Vec::new(), String::new());
        loop {
            let currency_code = currency.code().to_owned();
            let request = v1::ListSuspenseRequest { currency_code, page_size: 0, page_token };
            let ask = |client: Self, request| async move {
                client.repayments_door().list_suspense(request).await
            };
            let page = self.read(request, ask).await?;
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
