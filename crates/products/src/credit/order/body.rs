//! The stored state of a credit line, and its id.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::{AccountId, Directory, Order, OrderId, TenantId, Time, codec};

use super::autopay::AutopayState;
use super::draft::Draft;
use super::pending::Pending;
use super::person::Personal;
use super::repeats::RecentCorrections;
use super::{Activity, Earned, Terms};
use crate::event::credit::ActivityId;
use crate::loan::line::Line;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::model::ids::line_id;
use crate::model::pause::LastRestore;
use crate::tables::CreditProduct;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub account: AccountId,
    pub product: String,
    pub opened_at: Time,
    /// The id of the lender's latest decision.
    pub decision: String,
    /// The limit of that decision. A score can lift the line's limit above it.
    pub approved: u64,
    /// The card that autopay debits instead of the wallet.
    pub autopay_card: Option<CardId>,
    pub(super) autopay: AutopayState,
    /// The debt, as of the line's own date. See [`Self::as_of`].
    pub line: Line,
    /// The highest limit that a score may grant within the exposure cap.
    pub(super) ceiling: u64,
    /// Oldest first.
    pub(super) pending: Vec<Pending>,
    /// The charge behind each open plan of a purchase.
    pub(super) plan_payees: BTreeMap<u32, AccountId>,
    /// The latest bill results that have not been sent to the borrower's score.
    pub(super) unscored: Vec<BillResult>,
    /// Whether a repayment or refund has arrived since the latest bill. A small bill ends as paid
    /// even without one.
    pub(super) has_paid: bool,
    /// The date of the latest completed activity, for the wallet's dormancy timer.
    pub(crate) used_on: Option<BusinessDate>,
    pub(super) personal: Personal,
    pub(super) earned: Earned,
    /// What the line has counted towards its tenant's lending cap.
    pub(super) counted: u64,
    /// The highest cost in the latest request for restructuring, which may have ended.
    pub(super) accepted_cost: Option<u64>,
    /// When the line was last reviewed after a restore.
    pub(super) reviewed_at: Time,
    /// Whether it has been in debt ever since that review.
    pub(super) has_restored_debt: bool,
    pub(super) corrections: RecentCorrections,
    /// The pending activities that a restore had lost.
    pub(super) lost: Vec<ActivityId>,
    /// When the last of them came back.
    pub(super) recovered_at: Time,
    /// What lost repayments have put into the wallet, because the debt that they paid was lost too.
    pub(super) prepaid: u64,
}

/// Whether a bill was paid on time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct BillResult {
    pub(super) date: BusinessDate,
    /// What became overdue, or zero.
    pub(super) overdue: u64,
}

impl Body {
    pub(super) fn new(terms: Terms, line: Line, opened_at: Time) -> Self {
        let Terms { account, product, decision, limit, bill_day: _ } = terms;
        Self {
            account,
            product,
            opened_at,
            decision,
            approved: limit,
            autopay_card: None,
            autopay: AutopayState::default(),
            line,
            ceiling: limit,
            pending: Vec::new(),
            plan_payees: BTreeMap::new(),
            unscored: Vec::new(),
            has_paid: false,
            used_on: None,
            personal: Personal::default(),
            earned: Earned::default(),
            counted: 0,
            accepted_cost: None,
            reviewed_at: Time(0),
            has_restored_debt: false,
            corrections: RecentCorrections::default(),
            lost: Vec::new(),
            recovered_at: Time(0),
            prepaid: 0,
        }
    }

    /// `None` if the order is not a line.
    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        super::is_line(order.id).then(|| codec::get_cold(&order.body).ok())?
    }

    /// The line as a request at this time would find it, after all its timers. `spendable` is the
    /// wallet's available balance.
    /// The line's date stays behind while a card repayment is pending.
    #[must_use]
    pub fn as_of(
        order: &Order,
        now: Time,
        spendable: u64,
        level: u32,
        restore: LastRestore,
    ) -> Option<Self> {
        let body = Self::read(order)?;
        let spendable = if body.autopay.is_wallet_frozen() { 0 } else { spendable };
        let mut draft = Draft::projection(order, body, now, spendable, level, restore);
        draft.catch_up();
        Some(draft.body)
    }

    /// The most that the open request for restructuring lets its plan cost, in minor units.
    #[must_use]
    pub fn accepted_cost(&self) -> Option<u64> {
        self.line.restructuring_request().and(self.accepted_cost)
    }

    /// The activities that wait for a bank or another shard, oldest first.
    pub fn pending(&self) -> impl Iterator<Item = &Activity> {
        self.pending.iter().map(|pending| &pending.activity)
    }

    /// Uses the compact encoding, because every version of a dormant line is kept on disk.
    pub(super) fn stored(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(256);
        codec::put_cold(self, &mut bytes);
        bytes
    }
}

/// The ids of all lines that a wallet can have: one for each product.
pub fn line_ids(
    directory: &Directory,
    tenant: TenantId,
    account: AccountId,
) -> impl Iterator<Item = OrderId> {
    CreditProduct::names(directory).into_iter().map(move |name| line_id(tenant, account, name))
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(96);
    codec::put_hot(content, &mut bytes);
    bytes
}
