//! The clients' workloads.

use std::collections::BTreeMap;
use std::fmt;

use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

use crate::rng::Rng;

/// A workload. Each run chooses a weight for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Work {
    /// Transfers between random accounts, sometimes with two copies of one request (W1).
    Transfer,
    /// Transfers that all involve one hot account (W8).
    Hot,
    /// Copies of one request over several sessions at once, one in ten of them changed (W2).
    Storm,
    /// Holds that are posted, voided, or left to expire (W4).
    Hold,
    /// Reads of accounts and outcomes from the leader (W5).
    Read,
    /// Transfers of several legs, all or nothing.
    Multi,
    Reverse,
    /// Envelopes with many concurrent claims, some of them repeated (W3).
    Envelope,
    /// Merchants are paid; refunds, shares and the settlement then race each other.
    Charge,
    /// Card repayments at an unreliable bank (W7).
    Repayment,
    /// Customers pay others within their limits.
    Payment,
    /// Offers that are accepted or returned.
    Offer,
    /// Transfers that race their own denial under the same key.
    Denial,
    Autopay,
    /// Webhooks to an unreliable receiver.
    Endpoint,
    TopUp,
    /// Withdrawals to cards, for a fee.
    Withdrawal,
    /// Cards are repaid from other cards, for a fee.
    CardRepayment,
    /// Directed envelopes, claimed by their named receivers and by others.
    Directed,
    /// Customers pay by merchants' printed codes, up to the day's limit and beyond it.
    StaticCode,
    /// Like [`Self::Charge`], with a fee that refunds partly return.
    Fee,
    /// The bank pays what it had declined, and an operator reports that more than once.
    Late,
    /// The bank makes unrequested payments, which are booked to suspense and usually cleared.
    Suspense,
    /// Bank days are settled, each more than once.
    Settlement,
    /// Accounts are frozen while they pay, unfrozen, and closed.
    Freeze,
    /// Payrolls, each sent several times at once with its rows in different orders.
    Payroll,
    /// Several merchants collect with one payment code at once, some after its expiry.
    PaymentCode,
    /// Payments race for a password that was entered once, or for a protected wallet's
    /// authorizations. Guesses race for the last attempts.
    Password,
    /// Customers are reminded of their cards' bills.
    Reminder,
    /// Cards are labelled and unbound, and levels and limits are set.
    Settings,
    /// Envelopes expire while they are claimed.
    Expiry,
    /// Cards pay envelopes.
    CardEnvelope,
    /// Frozen or closed accounts get envelope shares, which operators release.
    Unclaimed,
    /// Two accounts race for their owner's limit.
    Owner,
    /// Transfers are deferred for a risk decision, and then allowed.
    Risk,
    /// Autopay by bill, from another card if the account has too little.
    BillAutopay,
    /// Transfers carry memos and metadata, which both statements must show.
    Annotation,
    /// Service orders are cancelled while they are confirmed, and lowered or paid elsewhere while they are collected.
    ServiceOrder,
    /// An appeal races the default that freezes a score's benefits.
    Appeal,
    /// Borrowers race with bills, autopay, arrears and closing. The run skips from midnight to midnight.
    Credit,
    /// Transactions in three currencies race with each other, with freezes and with closes. No seed
    /// chooses this workload; it must be requested.
    Transaction,
    /// Posts in part, `up_to` legs and forced reversals race with other requests. No seed chooses it either.
    Flexible,
    /// Customer sessions are used while they are ended. It too must be requested.
    Session,
    /// Payments race against a risk rule's count, and for the answer to a challenge. It too must be requested.
    Rules,
}

impl Work {
    /// Its name in a draw's line and in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }

    /// The workloads that a seed can choose.
    pub(crate) fn drawn() -> impl Iterator<Item = Self> {
        Self::iter().filter(|kind| *kind < Self::Transaction)
    }

    /// Whether its weight comes from a separate random stream, so that adding it did not change
    /// existing seeds.
    pub(crate) fn draws_apart(self) -> bool {
        self > Self::Envelope
    }

    /// Whether the first seeds leave it out. Tests rely on what those seeds find, which a different
    /// mix would change.
    pub(crate) fn is_later(self) -> bool {
        self > Self::Endpoint
    }

    /// Whether its checks hold in a run of several months. The others assume a single day.
    pub(crate) const fn survives_midnight(self) -> bool {
        matches!(self, Self::Transfer | Self::Storm | Self::Read | Self::Multi | Self::Credit)
    }

    /// Picks a workload in proportion to the weights.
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
