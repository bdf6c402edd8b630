//! What clients do.

use std::collections::BTreeMap;
use std::fmt;

use crate::rng::Rng;

/// A kind of work. A run draws how much of each is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// Money moves between random accounts, now and then by two copies of one request (W1).
    Transfer,
    /// One account is the payee of everything (W8).
    Hot,
    /// Copies of one request over several sessions at once, one in ten of them changed (W2).
    Storm,
    /// Money is held, and then posted, voided, or left to expire (W4).
    Hold,
    /// Accounts and outcomes are read from whoever leads (W5).
    Read,
    /// Transfers of several legs, all or nothing.
    Multi,
    /// Transfers are undone.
    Reverse,
    /// Envelopes are sent, and claimed by many at once, some of them twice (W3).
    Envelope,
    /// Merchants are paid; refunds, shares and the settlement then race each other.
    Charge,
    /// Cards are repaid at a bank that cannot be relied on (W7).
    Repayment,
    /// Customers pay others within their limits.
    Payment,
    /// Money is offered, and then taken or returned.
    Offer,
    /// Transfers are refused under their own keys, while they are asked for.
    Denial,
    /// Cards are repaid by themselves.
    Autopay,
    /// Accounts' events are sent to somebody who cannot be relied on.
    Endpoint,
    /// Cards pay into accounts.
    TopUp,
    /// Accounts pay out to cards, for a fee.
    Withdrawal,
    /// Cards are repaid from other cards, for a fee.
    CardRepayment,
    /// Envelopes are sent to people who are named, and claimed by them and by strangers.
    Directed,
    /// Customers pay by merchants' printed codes, up to the day's limit and beyond it.
    StaticCode,
    /// Merchants are paid as by [`Self::Charge`], and pay a fee, of which refunds give parts back.
    Fee,
    /// The bank has paid what it had declined, and an operator says so more than once.
    Late,
    /// The bank has paid what nobody asked for; that is written down, and mostly cleared.
    Suspense,
    /// The bank's days are settled, each more than once.
    Settlement,
    /// Accounts are frozen while they pay, thawed, and closed.
    Freeze,
    /// Named batches are paid, each sent by several at once and in other orders.
    Payroll,
    /// Several merchants collect by one payment code at once, some of them when it is too old.
    PaymentCode,
    /// Payments race for a password that was shown once or for a protected wallet's authorizations, and guesses for its last tries.
    Password,
    /// Customers are reminded of their cards' bills.
    Reminder,
    /// Cards are labelled and unbound, levels and limits set.
    Settings,
    /// Envelopes expire while they are claimed.
    Expiry,
    /// Cards pay envelopes.
    CardEnvelope,
    /// Accounts that are frozen or closed get shares, which operators release.
    Unclaimed,
    /// Two accounts race for their owner's limit.
    Owner,
    /// Transfers wait for a verdict, and are allowed.
    Risk,
    /// Cards are repaid by themselves as their bills say, from another card where the account has too little.
    BillAutopay,
    /// Transfers carry memos and metadata, which both statements must show.
    Annotation,
    /// Service orders are cancelled while they are confirmed, and lowered or paid elsewhere while they are collected.
    ServiceOrder,
    /// An appeal races the default that freezes a score's benefits.
    Appeal,
    /// Borrowers race with bills, autopay, arrears and closing. The run skips from midnight to midnight.
    Credit,
    /// Transactions in three currencies race with each other, with freezes and with closes. No seed draws it by itself.
    Transaction,
}

impl Work {
    /// All of it.
    pub const ALL: [Self; 41] = [
        Self::Transfer,
        Self::Hot,
        Self::Storm,
        Self::Hold,
        Self::Read,
        Self::Multi,
        Self::Reverse,
        Self::Envelope,
        Self::Charge,
        Self::Repayment,
        Self::Payment,
        Self::Offer,
        Self::Denial,
        Self::Autopay,
        Self::Endpoint,
        Self::TopUp,
        Self::Withdrawal,
        Self::CardRepayment,
        Self::Directed,
        Self::StaticCode,
        Self::Fee,
        Self::Late,
        Self::Suspense,
        Self::Settlement,
        Self::Freeze,
        Self::Payroll,
        Self::PaymentCode,
        Self::Password,
        Self::Reminder,
        Self::Settings,
        Self::Expiry,
        Self::CardEnvelope,
        Self::Unclaimed,
        Self::Owner,
        Self::Risk,
        Self::BillAutopay,
        Self::Annotation,
        Self::ServiceOrder,
        Self::Appeal,
        Self::Credit,
        Self::Transaction,
    ];

    /// Its name, as it is written and read.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Transfer => "transfer",
            Self::Hot => "hot",
            Self::Storm => "storm",
            Self::Hold => "hold",
            Self::Read => "read",
            Self::Multi => "multi",
            Self::Reverse => "reverse",
            Self::Envelope => "envelope",
            Self::Charge => "charge",
            Self::Repayment => "repayment",
            Self::Payment => "payment",
            Self::Offer => "offer",
            Self::Denial => "denial",
            Self::Autopay => "autopay",
            Self::Endpoint => "endpoint",
            Self::TopUp => "top-up",
            Self::Withdrawal => "withdrawal",
            Self::CardRepayment => "card-repayment",
            Self::Directed => "directed",
            Self::StaticCode => "static-code",
            Self::Fee => "fee",
            Self::Late => "late",
            Self::Suspense => "suspense",
            Self::Settlement => "settlement",
            Self::Freeze => "freeze",
            Self::Payroll => "payroll",
            Self::PaymentCode => "payment-code",
            Self::Password => "password",
            Self::Reminder => "reminder",
            Self::Settings => "settings",
            Self::Expiry => "expiry",
            Self::CardEnvelope => "card-envelope",
            Self::Unclaimed => "unclaimed",
            Self::Owner => "owner",
            Self::Risk => "risk",
            Self::BillAutopay => "bill-autopay",
            Self::Annotation => "annotation",
            Self::ServiceOrder => "service-order",
            Self::Appeal => "appeal",
            Self::Credit => "credit",
            Self::Transaction => "transaction",
        }
    }

    /// The kinds that seeds draw.
    pub(crate) fn drawn() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(|kind| *kind != Self::Transaction)
    }

    /// Whether it came later than the first kinds, and draws apart from them: so what seeds drew before stays as it was.
    pub(crate) fn draws_apart(self) -> bool {
        self > Self::Envelope
    }

    /// Whether the first seeds go without it. Tests name those for what they find, which any other mix of work would change.
    pub(crate) fn is_later(self) -> bool {
        self > Self::Endpoint
    }

    /// Whether its checks hold in a run of several months. The others assume a single day.
    pub(crate) const fn survives_midnight(self) -> bool {
        matches!(self, Self::Transfer | Self::Storm | Self::Read | Self::Multi | Self::Credit)
    }

    /// One kind, each as often as it weighs.
    pub(crate) fn pick(weights: &BTreeMap<Self, u64>, rng: &mut Rng) -> Self {
        let mut left = rng.below(weights.values().sum::<u64>().max(1));
        for (kind, weight) in weights {
            match left.checked_sub(*weight) {
                Some(rest) => left = rest,
                None => return *kind,
            }
        }
        Self::Transfer
    }
}

impl fmt::Display for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
