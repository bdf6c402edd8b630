//! The kinds of account, and the ids of the accounts that the ledger keeps for itself.

use bincode::{Decode, Encode};

use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId};
use crate::model::released::growing_enum;
use crate::model::slots::{SLOT_BITS, Slot};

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
