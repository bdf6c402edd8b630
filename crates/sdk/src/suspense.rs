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
    /// The wallet of a payment that a restore has lost, with its tenant, if it is known.
    pub account: Option<(ledger::TenantId, ledger::AccountId)>,
    /// Whether it is a refund that has reached the card. It is cleared when the merchant repeats the refund.
    pub awaits_refund: bool,
}

/// The result of one page of [`Client::recover_cards`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecoveryPage {
    /// The banks whose cards still wait.
    pub waiting_banks: Vec<String>,
    /// Those, and the banks that were opened anyway.
    pub unbooked_banks: Vec<String>,
    /// The lost payments that were created again from their notes.
    pub recovered: u32,
    /// The lost payments that have no note.
    pub without_note: u32,
    /// What those payments have put into suspense.
    pub cases: Vec<SuspenseCase>,
    /// The token of the next page, if there is one.
    pub next: Option<String>,
    /// Whether the bank's debits are booked. Get this from each bank before you go on with any.
    pub has_debits: bool,
    /// The day whose file the bank has yet to deliver.
    pub awaited_file: Option<String>,
    /// The recovered payments that have not reached their targets.
    pub stranded_payments: Vec<StrandedPayment>,
    /// Each listed payment that cannot be booked, with the reason. The bank's cards keep waiting.
    pub unbookable: Vec<String>,
    /// Whether the adapter has answered that it refuses the old cluster.
    pub is_fenced: bool,
}

/// A recovered card payment that has not reached its target.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StrandedPayment {
    /// The payment: `rep_…`.
    pub reference: String,
    /// The wallet's tenant.
    pub tenant: ledger::TenantId,
    /// The wallet.
    pub account: ledger::AccountId,
    /// The name of its payee, or of the wallet or credit line that is missing.
    pub target: String,
    /// Until when it waits for that to be created again. `None` if the payee has refused it, and the money is in the wallet.
    pub waits_until: Option<Time>,
    /// The currency.
    pub currency: Currency,
    /// The amount, in minor units.
    pub amount: i64,
}

impl StrandedPayment {
    fn read(stranded: v1::StrandedPayment) -> Option<Self> {
        let v1::StrandedPayment { reference, tenant, account, target, amount, wait_end_time } =
            stranded;
        let (amount, currency) = money(amount.as_ref())?;
        let (tenant, account) = (ledger::TenantId(tenant), read_account(&account)?);
        let waits_until = time(wait_end_time.as_ref());
        Some(Self { reference, tenant, account, target, waits_until, currency, amount })
    }
}

fn read_account(name: &str) -> Option<ledger::AccountId> {
    name.strip_prefix("accounts/")?.parse().ok()
}

impl SuspenseCase {
    fn read(case: v1::SuspenseCase) -> Option<Self> {
        let v1::SuspenseCase {
            reference,
            bank,
            card,
            amount,
            is_collected,
            book_time,
            account,
            tenant,
            awaits_refund,
        } = case;
        let (amount, currency) = money(amount.as_ref())?;
        let booked_at = time(book_time.as_ref())?;
        let account = read_account(&account).map(|account| (ledger::TenantId(tenant), account));
        Some(Self {
            reference,
            bank,
            card,
            currency,
            amount,
            is_collected,
            booked_at,
            account,
            awaits_refund,
        })
    }
}

impl Client {
    /// Books one page of the card payments that a restore has lost. `page` is empty at first, and then the previous page's `next`.
    /// The last page opens the bank's cards. Operators only.
    ///
    /// # Errors
    /// `BANK_SILENT` if the bank's adapter gives no usable answer, or another [`Error`] if the call fails. A page can be repeated.
    pub async fn recover_cards(&self, bank: &str, page: &str) -> Result<RecoveryPage, Error> {
        let (bank, page_token) = (bank.to_owned(), page.to_owned());
        self.recover(v1::RecoverCardsRequest { bank, page_token, open_anyway: String::new() }).await
    }

    /// Says which banks have yet to be [recovered](Self::recover_cards), and books nothing. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn recovery_status(&self) -> Result<RecoveryPage, Error> {
        self.recover(v1::RecoverCardsRequest::default()).await
    }

    /// Opens a bank's cards without booking what a restore has lost, so that a retry uses its card again. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn open_cards_anyway(&self, bank: &str, reason: &str) -> Result<RecoveryPage, Error> {
        // An empty reason would ask for a page instead.
        let (bank, open_anyway) =
            (bank.to_owned(), if reason.is_empty() { " " } else { reason }.to_owned());
        self.recover(v1::RecoverCardsRequest { bank, page_token: String::new(), open_anyway }).await
    }

    async fn recover(&self, request: v1::RecoverCardsRequest) -> Result<RecoveryPage, Error> {
        let page = self.read(request).await?;
        let cases = page.cases.into_iter().map(SuspenseCase::read).collect::<Option<_>>();
        let stranded =
            page.stranded_payments.into_iter().map(StrandedPayment::read).collect::<Option<_>>();
        Ok(RecoveryPage {
            stranded_payments: stranded.ok_or(Error::Unreadable("payment"))?,
            unbookable: page.unbookable,
            is_fenced: page.is_fenced,
            waiting_banks: page.waiting_banks,
            unbooked_banks: page.unbooked_banks,
            recovered: page.recovered,
            without_note: page.without_note,
            cases: cases.ok_or(Error::Unreadable("suspense"))?,
            next: Some(page.next_page_token).filter(|it| !it.is_empty()),
            has_debits: page.has_debits,
            awaited_file: Some(page.awaited_file).filter(|it| !it.is_empty()),
        })
    }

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
