//! One account: what it has, what is spoken for, and how a debit or a credit changes it.
//!
//! The functions here compute new values and write nothing: [`crate::history::journal`] alone writes accounts.
//!
//! Invariants:
//! - `available = posted − held ≥ 0` for every wallet, at every log index (I4). [`crate::treasury`] has the accounts with a limit.
//! - A closed account has neither balance nor holds, and never opens again (I12). Only its freezes change.

mod encoding;

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::id::{AccountId, TenantId, Time};
use crate::model::rejection::Rejection;
use crate::model::released::growing_enum;
use crate::model::slots::{SLOT_BITS, Slot};
use crate::plant::Plant;

/// The most a bounded account may hold, in minor units: it must fit the wire's `int64` with room to add one amount.
pub const BALANCE_MAX: i128 = 1_000_000_000_000_000_000;

/// Which side makes the account grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// A debit makes it grow: money we are owed, or have.
    Debit,
    /// A credit makes it grow: money we owe.
    Credit,
}

/// The first half of a system account's id: a UUIDv8 ("custom"), which no client's UUIDv7 can be.
const SYSTEM_MARK: u128 = 0x5359_5354_454d_8000;
const SYSTEM_MARK_SHIFT: u32 = 64;

growing_enum! {
    /// What kind of account. Encoded: kinds are only ever added at the end (A10).
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
    pub enum AccountKind, released as ReleasedAccountKind {
        /// A customer's money (WAL 零钱): grows by credits, never below zero.
        Wallet,
        /// The other side of opening balances, once per shard and currency: grows by debits, without bound.
        Opening,
        /// What this shard owes a peer shard (XDT 应付他片): grows by credits, without bound.
        DueTo(u16),
        /// What a peer shard owes this one (XDF 应收他片): grows by debits, without bound.
        DueFrom(u16),
        /// Money that came back to a payer who is gone (SUS 挂账): grows by credits, without bound.
        Suspense,
        /// What is in envelopes (ENV 红包): the sum of their orders' balances.
        Envelope,
        /// What its receivers could not take (UNC 待领): the sum of the orders that offer it to them again.
        Unclaimed,
        /// What waits for its receivers to accept it (TRH 待收款): the sum of their orders' balances.
        Offer,
        /// What is on its way to the banks whose cards are repaid (RPT 还款在途): the sum of its orders' balances.
        Repayment,
        /// What this shard owes a bank for what it has paid out (BKO 银行应付): grows by credits, without bound.
        BankOut(u16),
        /// Receivables for bank payments made after the payer was refunded (SUS 挂账). Grows by debits, without bound.
        Late,
        /// What merchants were paid and have not been settled with (MPN 未结算): the sum of their charges' balances.
        Charge,
        /// What this shard has earned by fees (IFE 手续费收入): grows by credits, without bound.
        Fees,
        /// What is known of customers: records that never have money.
        Customer,
        /// What a bank owes this shard for what it has taken in (BKI 银行应收): grows by debits, without bound.
        BankIn(u16),
        /// Where accounts' events are sent: records that never have money.
        Endpoint,
        /// What the banks have settled, inwards less outwards (NOS 备付金), by the bank: grows by debits. What accounts were opened with is not in
        /// it, so it has no bound.
        Reserve(u16),
    }
    added {
        /// Money that passes through credit lines: the sum of their orders' balances.
        CreditLine,
        /// Deposits of service orders (押金): the sum of their orders' balances.
        ServiceOrder,
        /// Principal that borrowers owe (贷款本金). See [`crate::Receivables`].
        PrincipalReceivable,
        /// Posted interest that borrowers owe (应收利息).
        InterestReceivable,
        /// Fees and penalties that borrowers owe (应收费用).
        FeeReceivable,
        /// Income from interest (利息收入).
        InterestIncome,
        /// Income from penalties and late fees (罚息收入).
        PenaltyIncome,
        /// Debt that was written off, less what was recovered (核销).
        Expense,
        /// What the lender has put up for the principal (资金方).
        LenderFunding,
        /// What the operator has put up for losses that income does not cover (自有资金).
        OwnFunds,
        /// The part of the reserve that comes from lender funding and own funds.
        FundingReserve,
        /// Refunds and repayments that no credit line has applied yet, less payouts that none has booked yet.
        CreditClearing,
        /// A tenant's account that may go below zero, as far as its limit.
        Overdraft,
        /// The same, for the mirror of money outside: a bank account, or the issuer of an asset.
        External,
        /// What those two kinds are below zero. Only a cut has this total, and no account is of this kind.
        Overdrawn,
        /// A shard's part of the income that was paid out.
        DistributedIncome,
        /// The other side of that.
        IncomePayable,
        /// All payouts of income. Only the first shard has it.
        IncomePaid,
    }
}

impl AccountKind {
    /// Its name in metrics and the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Wallet => "wallet",
            Self::Opening => "opening",
            Self::DueTo(_) => "due_to",
            Self::DueFrom(_) => "due_from",
            Self::Suspense => "suspense",
            Self::Envelope => "envelope",
            Self::Unclaimed => "unclaimed",
            Self::Offer => "offer",
            Self::Repayment => "repayment",
            Self::BankOut(_) => "bank_out",
            Self::Late => "late",
            Self::Charge => "charge",
            Self::Fees => "fees",
            Self::Customer => "customer",
            Self::BankIn(_) => "bank_in",
            Self::Endpoint => "endpoint",
            Self::Reserve(_) => "reserve",
            Self::CreditLine => "credit_line",
            Self::ServiceOrder => "service_order",
            Self::PrincipalReceivable => "principal_receivable",
            Self::InterestReceivable => "interest_receivable",
            Self::FeeReceivable => "fee_receivable",
            Self::InterestIncome => "interest_income",
            Self::PenaltyIncome => "penalty_income",
            Self::Expense => "expense",
            Self::LenderFunding => "lender_funding",
            Self::OwnFunds => "own_funds",
            Self::FundingReserve => "funding_reserve",
            Self::CreditClearing => "credit_clearing",
            Self::Overdraft => "overdraft",
            Self::External => "external",
            Self::Overdrawn => "overdrawn",
            Self::DistributedIncome => "distributed_income",
            Self::IncomePayable => "income_payable",
            Self::IncomePaid => "income_paid",
        }
    }

    /// The side that makes such an account grow.
    #[must_use]
    pub const fn side(self) -> Side {
        match self {
            Self::Wallet
            | Self::DueTo(_)
            | Self::Suspense
            | Self::Envelope
            | Self::Unclaimed
            | Self::Offer
            | Self::Repayment
            | Self::BankOut(_)
            | Self::Charge
            | Self::Fees
            | Self::Customer
            | Self::Endpoint
            | Self::CreditLine
            | Self::ServiceOrder
            | Self::InterestIncome
            | Self::PenaltyIncome
            | Self::LenderFunding
            | Self::OwnFunds
            | Self::Overdraft
            | Self::External
            | Self::IncomePayable
            | Self::CreditClearing => Side::Credit,
            Self::Opening
            | Self::DueFrom(_)
            | Self::Late
            | Self::BankIn(_)
            | Self::Reserve(_)
            | Self::PrincipalReceivable
            | Self::InterestReceivable
            | Self::FeeReceivable
            | Self::Expense
            | Self::Overdrawn
            | Self::DistributedIncome
            | Self::IncomePaid
            | Self::FundingReserve => Side::Debit,
        }
    }

    /// Whether its balance has bounds: zero or its limit below, and [`BALANCE_MAX`] above.
    #[must_use]
    pub const fn is_bounded(self) -> bool {
        !self.is_system()
    }

    /// Whether it can have an overdraft limit.
    #[must_use]
    pub const fn has_limit(self) -> bool {
        matches!(self, Self::Overdraft | Self::External)
    }

    /// Whether the shard owns it: made by the ledger on first use, never opened, frozen or closed by a request.
    #[must_use]
    pub const fn is_system(self) -> bool {
        !matches!(self, Self::Wallet | Self::Overdraft | Self::External)
    }

    /// The control accounts that stand for a product in order ids. The others serve only [`crate::SubKind`]s.
    /// The balance of a control account is the sum of its orders' balances.
    pub const CONTROLS: [Self; 7] = [
        Self::Envelope,
        Self::Unclaimed,
        Self::Offer,
        Self::Repayment,
        Self::Charge,
        Self::Customer,
        Self::Endpoint,
    ];

    /// The accounts of credit and service orders, which exist from feature level 2.
    pub const CREDIT: [Self; 12] = [
        Self::CreditLine,
        Self::ServiceOrder,
        Self::PrincipalReceivable,
        Self::InterestReceivable,
        Self::FeeReceivable,
        Self::InterestIncome,
        Self::PenaltyIncome,
        Self::Expense,
        Self::LenderFunding,
        Self::OwnFunds,
        Self::FundingReserve,
        Self::CreditClearing,
    ];

    /// Its number among the control accounts, if it is one. Written into orders' ids: numbers are only ever added, up to 12.
    #[must_use]
    pub const fn control(self) -> Option<u8> {
        match self {
            Self::Envelope => Some(1),
            Self::Unclaimed => Some(2),
            Self::Offer => Some(3),
            Self::Repayment => Some(4),
            Self::Charge => Some(5),
            Self::Customer => Some(6),
            Self::Endpoint => Some(7),
            Self::CreditLine => Some(8),
            Self::ServiceOrder => Some(9),
            Self::Wallet
            | Self::Opening
            | Self::DueTo(_)
            | Self::DueFrom(_)
            | Self::Suspense
            | Self::BankOut(_)
            | Self::Late
            | Self::Fees
            | Self::BankIn(_)
            | Self::Reserve(_)
            | Self::PrincipalReceivable
            | Self::InterestReceivable
            | Self::FeeReceivable
            | Self::InterestIncome
            | Self::PenaltyIncome
            | Self::Expense
            | Self::LenderFunding
            | Self::OwnFunds
            | Self::FundingReserve
            | Self::Overdraft
            | Self::External
            | Self::Overdrawn
            | Self::DistributedIncome
            | Self::IncomePayable
            | Self::IncomePaid
            | Self::CreditClearing => None,
        }
    }

    /// The id of the shard's own account of this kind. System accounts exist once per shard and currency, so that no
    /// posting ever crosses a shard for their sake.
    #[must_use]
    pub fn system_id(self, currency: Currency, slot: Slot) -> AccountId {
        let (kind, peer) = match self {
            Self::Wallet | Self::Overdraft | Self::External => (0_u128, 0),
            Self::Opening => (1, 0),
            Self::DueTo(peer) => (2, peer),
            Self::DueFrom(peer) => (3, peer),
            Self::Suspense => (4, 0),
            Self::Envelope => (5, 0),
            Self::Unclaimed => (6, 0),
            Self::Offer => (7, 0),
            Self::Repayment => (8, 0),
            Self::BankOut(bank) => (9, bank),
            Self::Late => (10, 0),
            Self::Charge => (11, 0),
            Self::Fees => (12, 0),
            Self::Customer => (13, 0),
            Self::BankIn(bank) => (14, bank),
            Self::Endpoint => (15, 0),
            Self::Reserve(bank) => (16, bank),
            Self::CreditLine => (17, 0),
            Self::ServiceOrder => (18, 0),
            Self::PrincipalReceivable => (19, 0),
            Self::InterestReceivable => (20, 0),
            Self::FeeReceivable => (21, 0),
            Self::InterestIncome => (22, 0),
            Self::PenaltyIncome => (23, 0),
            Self::Expense => (24, 0),
            Self::LenderFunding => (25, 0),
            Self::OwnFunds => (26, 0),
            Self::FundingReserve => (27, 0),
            Self::CreditClearing => (28, 0),
            Self::Overdrawn => (40, 0),
            Self::DistributedIncome => (41, 0),
            Self::IncomePayable => (42, 0),
            Self::IncomePaid => (43, 0),
        };
        let marked = SYSTEM_MARK << SYSTEM_MARK_SHIFT | 0b10 << 62;
        let currency = u128::from(currency.number());
        let named = marked | kind << 44 | currency << 28 | u128::from(peer) << SLOT_BITS;
        AccountId::in_slot(named, slot)
    }

    /// Whether an id is that of a system account of this kind, for any currency, shard, peer or bank.
    #[must_use]
    pub fn has_system_id(self, id: AccountId) -> bool {
        self.system_id(Currency::CNY, id.slot()).to_u128() >> 44 == id.to_u128() >> 44
    }

    /// The peer shard that a due account's id names.
    #[must_use]
    pub const fn peer_of(id: AccountId) -> u16 {
        let [.., high, middle, _] = (id.to_u128() >> (SLOT_BITS - 8)).to_be_bytes();
        u16::from_be_bytes([high, middle])
    }

    /// Whether an id is of the shape that only the shard's own accounts have. Nobody may open such an account: it would
    /// take the place of one that the ledger has not made yet.
    #[must_use]
    pub const fn reserves(id: AccountId) -> bool {
        id.to_u128() >> SYSTEM_MARK_SHIFT == SYSTEM_MARK
    }
}

impl AccountId {
    /// Stands for all accounts of a tenant in its webhook endpoint. It is reserved, and no system account has it.
    #[must_use]
    pub const fn all_of(tenant: TenantId) -> Self {
        Self::from_u128(SYSTEM_MARK << SYSTEM_MARK_SHIFT | tenant.0 as u128)
    }

    /// Whether it is [`Self::all_of`] some tenant.
    #[must_use]
    pub const fn is_all(self) -> bool {
        self.to_u128() >> u32::BITS == Self::all_of(TenantId(0)).to_u128() >> u32::BITS
    }
}

/// What a frozen account may no longer do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum FreezeScope {
    /// Pay.
    Debit,
    /// Pay and be paid.
    All,
}

/// On whose authority an account is frozen. Each lifts only its own freeze.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum Authority {
    /// The owner.
    User,
    /// The risk department. Like the owner's, it does not stop posting a hold that was placed before it.
    Risk,
    /// A court. It stops posting holds too.
    Judicial,
}

/// The freezes of an account, one place for each authority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Freezes {
    user: Option<FreezeScope>,
    risk: Option<FreezeScope>,
    judicial: Option<FreezeScope>,
    /// `None` if it would be empty, as at feature level 1.
    imposed: Option<Imposed>,
}

extended!(Freezes { user, risk; judicial + imposed });

/// The risk freezes that a tenant can neither lift nor narrow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
struct Imposed {
    operator: Option<FreezeScope>,
    /// The freeze of a forced close, which stops debits.
    is_closing: bool,
}

impl Freezes {
    /// The freeze of one authority.
    #[must_use]
    pub const fn of(&self, authority: Authority) -> Option<FreezeScope> {
        match authority {
            Authority::User => self.user,
            Authority::Risk => match (self.risk, self.imposed_scope()) {
                (Some(FreezeScope::All), _) | (_, None) => self.risk,
                (_, Some(_)) => self.imposed_scope(),
            },
            Authority::Judicial => self.judicial,
        }
    }

    /// These freezes with one authority's replaced.
    #[must_use]
    pub const fn with(mut self, authority: Authority, scope: Option<FreezeScope>) -> Self {
        match authority {
            Authority::User => self.user = scope,
            Authority::Risk => self.risk = scope,
            Authority::Judicial => self.judicial = scope,
        }
        self
    }

    /// These freezes after the operator has replaced or lifted the risk freeze, whoever placed it.
    pub(crate) fn with_operator_risk(self, operator: Option<FreezeScope>) -> Self {
        Self { risk: None, ..self }
            .with_imposed(Imposed { operator, ..self.imposed.unwrap_or_default() })
    }

    /// These freezes with or without the [closing freeze](crate::Closing).
    #[must_use]
    pub fn with_closing(self, is_closing: bool) -> Self {
        self.with_imposed(Imposed { is_closing, ..self.imposed.unwrap_or_default() })
    }

    fn with_imposed(self, imposed: Imposed) -> Self {
        Self { imposed: (imposed != Imposed::default()).then_some(imposed), ..self }
    }

    const fn imposed_scope(self) -> Option<FreezeScope> {
        match self.imposed {
            Some(Imposed { operator: Some(scope), .. }) => Some(scope),
            Some(_) => Some(FreezeScope::Debit),
            None => None,
        }
    }

    pub(crate) const fn has_operator_risk(self) -> bool {
        self.imposed.is_some()
    }

    /// The widest scope among the freezes.
    pub(crate) fn widest(self) -> Option<FreezeScope> {
        let scope = if self.stops_credit() { FreezeScope::All } else { FreezeScope::Debit };
        self.stops_debit().then_some(scope)
    }

    /// Whether any freeze stops debits: every freeze does.
    #[must_use]
    pub const fn stops_debit(&self) -> bool {
        self.user.is_some()
            || self.risk.is_some()
            || self.judicial.is_some()
            || self.imposed.is_some()
    }

    /// Whether any freeze stops credits.
    #[must_use]
    pub fn stops_credit(&self) -> bool {
        [self.user, self.risk, self.judicial, self.imposed_scope()]
            .contains(&Some(FreezeScope::All))
    }
}

/// An account as the ledger keeps it: 80 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Account {
    /// Its id.
    pub id: AccountId,
    /// The sum of its journals on its normal side, in minor units. Only a wallet's is never below zero.
    pub posted: i128,
    /// The sum of its active holds, in minor units.
    pub held: u64,
    /// How often it has changed.
    pub version: u64,
    /// When it was opened.
    pub opened_at: Time,
    /// Whose it is.
    pub tenant: TenantId,
    /// How many active holds it has.
    pub holds: u32,
    /// Its currency.
    pub currency: Currency,
    /// Its kind.
    pub kind: AccountKind,
    /// Who has frozen it.
    pub freezes: Freezes,
    /// Whether it is closed, for ever.
    pub closed: bool,
    /// Whether every debit needs the approval of the [`crate::Guard`].
    pub protected: bool,
    /// Its payment meter, if a product has started one.
    pub payments: Option<crate::MeterReading>,
}

impl Account {
    /// A new account with nothing in it.
    #[must_use]
    pub const fn new(
        id: AccountId,
        tenant: TenantId,
        currency: Currency,
        kind: AccountKind,
        opened_at: Time,
    ) -> Self {
        Self {
            id,
            posted: 0,
            held: 0,
            version: 1,
            opened_at,
            tenant,
            holds: 0,
            currency,
            kind,
            freezes: Freezes { user: None, risk: None, judicial: None, imposed: None },
            closed: false,
            protected: false,
            payments: None,
        }
    }

    /// What it can pay without an overdraft: posted less held, at least 0.
    #[must_use]
    pub fn available(&self) -> u64 {
        u64::try_from(self.posted.saturating_sub(i128::from(self.held))).unwrap_or(0)
    }

    /// The account after paying from its own money.
    ///
    /// # Errors
    /// Closed, frozen, or not enough available.
    #[allow(
        clippy::inline_always,
        reason = "a call copies the account twice: 75 instructions of each transfer"
    )]
    #[inline(always)]
    pub fn after_debit(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_debit(amount)?;
        self.moved(Side::Debit, amount)
    }

    /// Rejects a debit or a hold of a closed or frozen account, and then one for more than is available.
    #[allow(clippy::inline_always, reason = "as for `Self::after_debit`")]
    #[inline(always)]
    pub(crate) fn check_debit(&self, amount: Amount) -> Result<(), Rejection> {
        self.check_open()?;
        if self.freezes.stops_debit() {
            return Err(Rejection::AccountFrozen);
        }
        self.check_available(amount)
    }

    /// The account after being paid.
    ///
    /// # Errors
    /// Closed, frozen for credits, or too rich.
    #[inline]
    pub fn after_credit(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_open()?;
        if self.freezes.stops_credit() {
            return Err(Rejection::AccountFrozen);
        }
        self.moved(Side::Credit, amount)
    }

    /// The account after money was set aside.
    ///
    /// # Errors
    /// As [`Self::after_debit`], or too many holds.
    pub fn after_hold(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_debit(amount)?;
        self.with_hold(amount)
    }

    /// The account with one more hold, whatever is available.
    pub(crate) fn with_hold(&self, amount: Amount) -> Result<Self, Rejection> {
        if self.holds >= crate::accounts::hold::HOLDS_PER_ACCOUNT_MAX {
            return Err(Rejection::TooManyHolds);
        }
        let less = u64::from(Plant::HoldOffByOne.is_on());
        let minor = amount.minor().saturating_sub(less);
        let held = self.held.checked_add(minor).ok_or(Rejection::BalanceLimit)?;
        Ok(Self { held, holds: self.holds.saturating_add(1), ..self.changed() })
    }

    /// The account after held money was moved. A freeze by user or risk does not stop it: the money was promised
    /// before. A judicial freeze does.
    ///
    /// # Errors
    /// Frozen by a court.
    pub fn after_post(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_open()?;
        if self.freezes.of(Authority::Judicial).is_some() {
            return Err(Rejection::AccountFrozen);
        }
        self.after_release(amount.minor(), false).moved(Side::Debit, amount)
    }

    /// The account after held money was released; `ended` when the hold is over.
    ///
    /// # Panics
    /// When more is released than is held: the holds and the account have parted (I4).
    #[must_use]
    pub fn after_release(&self, minor: u64, ended: bool) -> Self {
        let held = self.held.checked_sub(minor).expect("I4: an account holds what its holds say");
        let ended = u32::from(ended);
        let holds = self.holds.checked_sub(ended).expect("I4: an account counts its holds");
        Self { held, holds, ..self.changed() }
    }

    /// The account with one authority's freeze set or lifted.
    #[must_use]
    pub fn after_freeze(&self, authority: Authority, scope: Option<FreezeScope>) -> Self {
        Self { freezes: self.freezes.with(authority, scope), ..self.changed() }
    }

    /// The account after the operator has set or lifted its risk freeze.
    pub(crate) fn after_operator_freeze(&self, scope: Option<FreezeScope>) -> Self {
        Self { freezes: self.freezes.with_operator_risk(scope), ..self.changed() }
    }

    /// The account with its protection switched on or off.
    pub(crate) fn after_protect(&self, protected: bool) -> Self {
        Self { protected, ..self.changed() }
    }

    /// The account, closed: whoever does that has seen that nothing keeps it open.
    #[must_use]
    pub fn after_close(&self) -> Self {
        Self { closed: true, ..self.changed() }
    }

    /// # Errors
    /// [`Rejection::AccountClosed`].
    pub const fn check_open(&self) -> Result<(), Rejection> {
        if self.closed {
            return Err(Rejection::AccountClosed);
        }
        Ok(())
    }

    /// The account after a leg on one side, whatever its freezes: [`crate::history::journal`] uses it for system accounts.
    #[inline]
    pub(crate) fn moved(&self, side: Side, amount: Amount) -> Result<Self, Rejection> {
        let minor = i128::from(amount.minor());
        let signed = if side == self.kind.side() { minor } else { minor.wrapping_neg() };
        let posted = self.posted.checked_add(signed).ok_or(Rejection::BalanceLimit)?;
        if posted > BALANCE_MAX && self.kind.is_bounded() && signed > 0 {
            return Err(Rejection::BalanceLimit);
        }
        Ok(Self { posted, ..self.changed() })
    }

    fn check_available(&self, amount: Amount) -> Result<(), Rejection> {
        let (available, requested) = (self.available(), amount.minor());
        if available < requested && self.kind.is_bounded() {
            return Err(Rejection::Insufficient { available, requested });
        }
        Ok(())
    }

    pub(crate) fn changed(&self) -> Self {
        Self { version: self.version.saturating_add(1), ..*self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_fits_its_budget() {
        assert!(size_of::<Account>() <= 80, "{} bytes", size_of::<Account>());
    }
}
