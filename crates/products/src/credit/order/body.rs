//! The stored state of a credit line, and its id.

use std::collections::BTreeMap;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use ledger::directory::LEVEL_3;
use ledger::{AccountId, Directory, Order, OrderId, SubKind, TenantId, Time, codec};
use sha2::{Digest, Sha256};

use super::draft::Draft;
use super::pending::Pending;
use super::{Activity, Terms};
use crate::credit::line::{self, Line};
use crate::customer::CardId;
use crate::tables::CreditProduct;
use crate::versioned::Version2;
use crate::{Appended, BusinessDate};

/// The stored state of a credit line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    version: Version2,
    pub account: AccountId,
    pub product: String,
    pub opened_at: Time,
    /// The id of the lender's latest decision.
    pub decision: String,
    /// The limit of that decision. A score can lift the line's limit above it.
    pub approved: u64,
    /// The card that autopay debits instead of the wallet.
    pub autopay_card: Option<CardId>,
    /// The debt, as of the line's own date. See [`Self::as_of`].
    pub line: Line,
    /// The highest limit to which a score may lift it within the exposure cap.
    pub(super) ceiling: u64,
    /// Oldest first.
    pub(super) pending: Vec<Pending>,
    /// The charge behind each open plan of a purchase.
    pub(super) plan_payees: BTreeMap<u32, AccountId>,
    /// The latest bill results that have not been sent to the borrower's score.
    pub(super) unscored: Vec<BillResult>,
    /// Whether a repayment or refund has come since the latest bill. A small bill ends as paid even without one.
    pub(super) has_paid: bool,
    /// The date of the latest completed activity, for the wallet's dormancy timer.
    pub(crate) used_on: Option<BusinessDate>,
    pub(super) level_3: Level3,
}

/// The order's fields of level 3. They keep their default values at level 2.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Level3 {
    pub(super) personal: super::person::Personal,
    pub(super) earned: super::Earned,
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
            version: Version2,
            account,
            product,
            opened_at,
            decision,
            approved: limit,
            autopay_card: None,
            line,
            ceiling: limit,
            pending: Vec::new(),
            plan_payees: BTreeMap::new(),
            unscored: Vec::new(),
            has_paid: false,
            used_on: None,
            level_3: Level3::default(),
        }
    }

    /// Makes the line follow the rules of a feature level.
    pub fn upgrade(&mut self, level: u32) {
        if level >= LEVEL_3 && !self.line.is_level_3() {
            self.line.note_unknown_refunds(self.used_on);
            self.line.upgrade();
        }
    }

    /// Reads the line in an order. `None` if the order is not a line.
    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        super::is_line(order.id).then(|| codec::get_cold(&order.body).ok())?
    }

    /// The line as a request at this time would find it, after all its timers. `spendable` is what
    /// autopay can take from the wallet. The line's date stays behind while a card repayment is pending.
    #[must_use]
    pub fn as_of(order: &Order, now: Time, spendable: u64, level: u32) -> Option<Self> {
        let mut draft = Draft::projection(order, Self::read(order)?, now, spendable);
        draft.body.upgrade(level);
        draft.catch_up();
        Some(draft.body)
    }

    /// The activities that wait for a bank or another shard, oldest first.
    pub fn pending(&self) -> impl Iterator<Item = &Activity> {
        self.pending.iter().map(|pending| &pending.activity)
    }

    /// In the compact encoding, because every version of a dormant line is kept on disk.
    pub(super) fn stored(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(256);
        codec::put_cold(self, &mut bytes);
        bytes
    }
}

/// The level-2 fields, and then those of level 3 if the line has been upgraded.
impl Encode for Body {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.version, self.account, &self.product, self.opened_at).encode(encoder)?;
        (&self.decision, self.approved, self.autopay_card, &self.line).encode(encoder)?;
        (self.ceiling, &self.pending, &self.plan_payees, &self.unscored).encode(encoder)?;
        (self.has_paid, self.used_on).encode(encoder)?;
        if self.line.is_level_3() {
            (&self.line.level_3.0, &self.level_3).encode(encoder)?;
        }
        Ok(())
    }
}

impl<C> Decode<C> for Body {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let mut body = Self {
            version: Decode::decode(decoder)?,
            account: Decode::decode(decoder)?,
            product: Decode::decode(decoder)?,
            opened_at: Decode::decode(decoder)?,
            decision: Decode::decode(decoder)?,
            approved: Decode::decode(decoder)?,
            autopay_card: Decode::decode(decoder)?,
            line: Decode::decode(decoder)?,
            ceiling: Decode::decode(decoder)?,
            pending: Decode::decode(decoder)?,
            plan_payees: Decode::decode(decoder)?,
            unscored: Decode::decode(decoder)?,
            has_paid: Decode::decode(decoder)?,
            used_on: Decode::decode(decoder)?,
            level_3: Level3::default(),
        };
        (body.line.level_3.0, body.level_3) =
            Appended::<(line::Level3, Level3)>::decode(decoder)?.0;
        Ok(body)
    }
}

bincode::impl_borrow_decode!(Body);

/// The id of a wallet's line of a product. It is in the wallet's slot.
#[must_use]
pub fn line_id(tenant: TenantId, account: AccountId, product: &str) -> OrderId {
    let digest = Sha256::new()
        .chain_update(b"paycore/credit")
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(account.to_u128().to_be_bytes())
        .chain_update(product)
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::of_kind(SubKind::CreditLine.into(), bits, account.slot())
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
