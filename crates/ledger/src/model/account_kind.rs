//! The kinds of account, and the ids of the accounts that the ledger keeps for itself.

use bincode::{Decode, Encode};

use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId};
use crate::model::slots::{SLOT_BITS, Slot};

/// An account's normal side: the side that increases its balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Assets and receivables.
    Debit,
    /// Liabilities and income.
    Credit,
}

/// The high half of a system account's id. It marks a UUIDv8, so it cannot collide with a client's
/// UUIDv7.
const SYSTEM_MARK: u128 = 0x5359_5354_454d_8000;

const SYSTEM_MARK_SHIFT: u32 = 64;

/// The kind of an account. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum AccountKind {
    /// A customer's money (WAL 零钱). Credit-normal, and never below zero.
    Wallet,
    /// The counterpart of opening balances, one per shard and currency. Debit-normal and
    /// unbounded.
    Opening,
    /// What this shard owes a peer shard (XDT 应付他片). Credit-normal and unbounded.
    DueTo(u16),
    /// What a peer shard owes this one (XDF 应收他片). Debit-normal and unbounded.
    DueFrom(u16),
    /// Returned money whose payer can no longer be credited (SUS 挂账). Credit-normal and
    /// unbounded.
    Suspense,
    /// The control account of red envelopes (ENV 红包).
    Envelope,
    /// The control account of payouts that their receivers could not accept (UNC 待领).
    Unclaimed,
    /// The control account of offers that await acceptance (TRH 待收款).
    Offer,
    /// The control account of card repayments in transit to banks (RPT 还款在途).
    Repayment,
    /// What this shard owes a bank for its payouts (BKO 银行应付). Credit-normal and unbounded.
    BankOut(u16),
    /// Receivables for bank payments made after the payer was refunded (SUS 挂账). Debit-normal
    /// and unbounded.
    Late,
    /// The control account of charges that are paid but not settled (MPN 未结算).
    Charge,
    /// This shard's fee income (IFE 手续费收入). Credit-normal and unbounded.
    Fees,
    /// The control account of customer records, which never hold money.
    Customer,
    /// What a bank owes this shard for its collections (BKI 银行应收). Debit-normal and unbounded.
    BankIn(u16),
    /// The control account of webhook endpoints, which never hold money.
    Endpoint,
    /// Settled funds at one bank, inflows less outflows (NOS 备付金). Debit-normal. It excludes
    /// opening balances, so it is unbounded.
    Reserve(u16),
    /// The control account of credit lines.
    CreditLine,
    /// The control account of service orders' deposits (押金).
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
    /// The lender's funding of the principal (资金方).
    LenderFunding,
    /// The operator's funding of losses that income does not cover (自有资金).
    OwnFunds,
    /// The part of the reserve that comes from lender funding and own funds.
    FundingReserve,
    /// Refunds and repayments that no credit line has applied yet, less payouts that none has booked yet.
    CreditClearing,
    /// A tenant's account that may go below zero, down to its limit.
    Overdraft,
    /// Like `Overdraft`, but mirrors outside money: a bank account, or the issuer of an asset.
    External,
    /// The sum of the negative balances of `Overdraft` and `External` accounts. It is a total
    /// in a cut, and no account has this kind.
    Overdrawn,
    /// A shard's part of the income that was paid out.
    DistributedIncome,
    /// The counterpart of `DistributedIncome`.
    IncomePayable,
    /// All payouts of income. Only the first shard has it.
    IncomePaid,
}

impl AccountKind {
    /// `==`, always inlined: a caller that knows one side's variant then pays for one or two comparisons.
    #[inline(always)]
    pub(crate) fn is(self, other: Self) -> bool {
        match (self, other) {
            (Self::Wallet, Self::Wallet) | (Self::Envelope, Self::Envelope) => true,
            (Self::DueTo(own), Self::DueTo(other)) | (Self::DueFrom(own), Self::DueFrom(other)) => {
                own == other
            }
            _ => self == other,
        }
    }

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

    /// Whether its balance must stay between zero (or its overdraft limit) and `BALANCE_MAX`.
    #[must_use]
    pub const fn is_bounded(self) -> bool {
        !self.is_system()
    }

    #[must_use]
    pub const fn has_limit(self) -> bool {
        matches!(self, Self::Overdraft | Self::External)
    }

    /// Whether it is a system account. The ledger creates those on first use, and no request opens,
    /// freezes or closes them.
    #[must_use]
    pub const fn is_system(self) -> bool {
        !matches!(self, Self::Wallet | Self::Overdraft | Self::External)
    }

    /// The control accounts that identify a product in order ids. The others are used only by
    /// [`crate::SubKind`]s. A control account's balance is the sum of its orders' balances.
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

    /// Its number among the control accounts, if it is one. Order ids contain it, so numbers never
    /// change. At most 12 fit.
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

    /// The id of the shard's system account of this kind. System accounts exist once per shard and
    /// currency, so posting to one never crosses shards.
    #[must_use]
    #[inline(always)]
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
    #[inline(always)]
    pub fn has_system_id(self, id: AccountId) -> bool {
        self.system_id(Currency::CNY, id.slot()).to_u128() >> 44 == id.to_u128() >> 44
    }

    /// The peer shard that a due account's id names.
    #[must_use]
    pub const fn peer_of(id: AccountId) -> u16 {
        let [.., high, middle, _] = (id.to_u128() >> (SLOT_BITS - 8)).to_be_bytes();
        u16::from_be_bytes([high, middle])
    }

    /// Whether an id is in the range of system accounts. A request must not open such an account,
    /// because the ledger may need the id later.
    #[must_use]
    pub const fn reserves(id: AccountId) -> bool {
        id.to_u128() >> SYSTEM_MARK_SHIFT == SYSTEM_MARK
    }
}

impl AccountId {
    /// A wildcard for all accounts of a tenant, used by webhook endpoints. The id is reserved, and
    /// no system account has it.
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
