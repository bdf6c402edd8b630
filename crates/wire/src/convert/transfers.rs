//! Transfers as one tenant sees them, and reversals that give only a transfer's name.

use ledger::{
    AccountId, AccountKind, Annotation, BookedJournal, BookedLeg, Command, Currency, OrderId,
    Reversed, Slot, TenantId, TransferId,
};

use super::fields::Fields;
use super::posting_kind::PostingKind;
use super::reads::money;
use super::{Intent, Refusal, annotation_fields, counter_name, invalid, timestamp, transfer_name};
use crate::proto::v1;
use crate::transfers::{LegState, PayeeRecord, TransferRecord, remote_payee};

/// A transfer with the legs that a tenant may see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransferView {
    /// The whole journal, for the gateway's own use.
    pub journal: BookedJournal,
    /// The visible legs. At least one.
    pub legs: Vec<LegView>,
    /// The transfer that reversed it.
    pub reversed_by: Option<TransferId>,
    /// The latest transactions that reverse it, newest first.
    pub reversals: Vec<Reversed>,
    /// The order that sent or received the transfer on the payer's shard, if known.
    order: Option<OrderId>,
}

/// A leg that debits or credits an account or an order of the tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LegView {
    /// The paying account or order.
    pub payer: AccountId,
    /// The receiving account or order.
    pub payee: AccountId,
    /// Whether the payee is an account of the tenant.
    pub is_payee_own: bool,
    pub state: LegState,
    booked: BookedLeg,
    /// Its index in the journal.
    place: usize,
}

impl TransferView {
    /// Joins what the shards know. `None` if the tenant has no part in the transfer.
    pub fn new(
        tenant: TenantId,
        record: TransferRecord,
        payee_record: impl Fn(AccountId) -> Option<PayeeRecord>,
    ) -> Option<Self> {
        let TransferRecord { journal, states, mut reversed_by } = record;
        let (order, mut legs) = (Self::order_of(&journal), Vec::new());
        for (place, (&booked, state)) in journal.legs.iter().zip(states).enumerate() {
            let remote = remote_payee(&booked).and_then(&payee_record);
            reversed_by = reversed_by.or(remote.and_then(|payee| payee.reversed_by));
            let owner = booked.credit.owner().or(remote.and_then(|payee| payee.owner));
            let is_payee_own = owner == Some(tenant);
            if booked.debit.owner() == Some(tenant) || (is_payee_own && state != LegState::Returned)
            {
                legs.push(LegView { place, ..LegView::new(booked, state, order, is_payee_own) });
            }
        }
        (!legs.is_empty()).then_some(Self {
            journal,
            legs,
            reversed_by,
            reversals: Vec::new(),
            order,
        })
    }

    /// The view for a tenant that has no account in the transfer, but owns the orders in `own`.
    /// `order` is the order that made the transfer. Its internal bookings are shown only if it paid
    /// no account.
    #[must_use]
    pub fn of_orders(
        record: TransferRecord,
        order: Option<OrderId>,
        own: &[OrderId],
    ) -> Option<Self> {
        let TransferRecord { journal, states, reversed_by } = record;
        let is_own = |party| OrderId::credited_by(party).is_some_and(|id| own.contains(&id));
        let all = journal.legs.iter().zip(states);
        let (internal, mut legs): (Vec<_>, Vec<_>) = all
            .map(|(&booked, state)| LegView::new(booked, state, order, false))
            .filter(|leg| {
                is_own(leg.payer) || (is_own(leg.payee) && leg.state != LegState::Returned)
            })
            .partition(|leg| leg.payer == leg.payee);
        if legs.is_empty() {
            legs = internal.into_iter().map(LegView::between_system_accounts).collect();
        }
        (!legs.is_empty()).then_some(Self {
            journal,
            legs,
            reversed_by,
            reversals: Vec::new(),
            order,
        })
    }

    /// The leg in which a credit line pays, if the transfer has one. Its payer is a system account.
    #[must_use]
    pub fn financed_leg(record: &TransferRecord) -> Option<LegView> {
        let mut legs = record.journal.legs.iter().zip(&record.states);
        let (booked, state) =
            legs.rfind(|(leg, _)| AccountKind::CreditClearing.has_system_id(leg.debit.account))?;
        Some(LegView::new(*booked, *state, None, false))
    }

    /// The order that sent or received a journal on its own shard. A cross-shard leg names only its
    /// payee.
    #[must_use]
    pub fn order_of(journal: &BookedJournal) -> Option<OrderId> {
        let mut local = journal.legs.iter().filter(|leg| !is_outbound(leg));
        local.find_map(|leg| OrderId::credited_by(leg.counterparty?))
    }

    /// The combined state of the visible legs.
    #[must_use]
    pub fn state(&self) -> LegState {
        self.legs.iter().map(|leg| leg.state).fold(LegState::Posted, Ord::max)
    }

    /// How much of a leg has been reversed, in minor units.
    fn reversed(&self, leg: &LegView) -> u64 {
        let in_parts = self.reversals.first().and_then(|newest| newest.totals.get(leg.place));
        self.reversed_by.map_or(in_parts.copied().unwrap_or(0), |_| leg.booked.amount.minor())
    }

    /// The final reversal, if all visible legs have been reversed in full.
    fn last_reversal(&self) -> Option<TransferId> {
        let mut paid = self.legs.iter().filter(|leg| leg.state != LegState::Returned);
        let is_whole = paid.all(|leg| self.reversed(leg) == leg.booked.amount.minor());
        self.reversed_by.or(self.reversals.first().filter(|_| is_whole).map(|newest| newest.by))
    }

    pub fn to_proto(&self, annotation: &Annotation) -> Result<v1::TransferDetails, Refusal> {
        let BookedJournal { id, at, kind, reverses, .. } = self.journal;
        let product = self.order.map(OrderId::payee).or(self.legs.first().map(LegView::product));
        let kind = PostingKind::of(kind, product.unwrap_or(AccountId::from_u128(0)));
        let (memo, metadata) = annotation_fields(annotation);
        Ok(v1::TransferDetails {
            name: transfer_name(id),
            kind: kind.listed.into(),
            exact_kind: kind.exact.to_owned(),
            state: state(self.state()).into(),
            legs: self
                .legs
                .iter()
                .map(|leg| leg.details(self.reversed(leg)))
                .collect::<Result<_, _>>()?,
            create_time: Some(timestamp(at)),
            reverses: reverses.map(transfer_name).unwrap_or_default(),
            reversed_by: self.last_reversal().map(transfer_name).unwrap_or_default(),
            reversals: self.reversals.iter().map(|it| super::transaction_name(it.by)).collect(),
            memo,
            metadata,
            order_resource: String::new(),
            value_date: super::value_date_text(
                self.legs.first().and_then(|leg| leg.booked.value_date),
            ),
        })
    }
}

impl LegView {
    fn new(booked: BookedLeg, state: LegState, order: Option<OrderId>, is_payee_own: bool) -> Self {
        let paying_order = order.filter(|_| booked.debit.owner().is_none());
        let payer = paying_order.map_or(booked.debit.account, OrderId::payee);
        Self { payer, payee: booked.party(&booked.credit), is_payee_own, state, booked, place: 0 }
    }

    #[must_use]
    pub const fn money(&self) -> (ledger::Amount, Currency) {
        (self.booked.amount, self.booked.currency)
    }

    #[must_use]
    pub fn is_paid_by(&self, tenant: TenantId) -> bool {
        self.booked.debit.owner() == Some(tenant)
    }

    const fn between_system_accounts(self) -> Self {
        Self { payer: self.booked.debit.account, payee: self.booked.credit.account, ..self }
    }

    /// The id that identifies a cross-shard leg's product: the payer if it is a control account,
    /// and otherwise the payee.
    const fn product(&self) -> AccountId {
        if AccountKind::reserves(self.payer) { self.payer } else { self.payee }
    }

    fn details(&self, reversed: u64) -> Result<v1::LegDetails, Refusal> {
        Ok(v1::LegDetails {
            debit_account: counter_name(self.payer),
            credit_account: counter_name(self.payee),
            amount: Some(money(self.booked.currency, self.booked.amount.minor().into())?),
            state: state(self.state).into(),
            reversed: (reversed > 0)
                .then(|| money(self.booked.currency, reversed.into()))
                .transpose()?,
        })
    }
}

fn is_outbound(leg: &BookedLeg) -> bool {
    AccountKind::DueTo(0).has_system_id(leg.credit.account)
}

const fn state(state: LegState) -> v1::TransferState {
    match state {
        LegState::Pending => v1::TransferState::Pending,
        LegState::Posted => v1::TransferState::Posted,
        LegState::Returned => v1::TransferState::Returned,
    }
}

/// Parses the state filter of a list of transfers, if there is one.
pub fn transfer_state(number: i32) -> Result<Option<LegState>, Refusal> {
    match v1::TransferState::try_from(number) {
        Ok(v1::TransferState::Unspecified) => Ok(None),
        Ok(v1::TransferState::Pending) => Ok(Some(LegState::Pending)),
        Ok(v1::TransferState::Posted) => Ok(Some(LegState::Posted)),
        Ok(v1::TransferState::Returned) => Ok(Some(LegState::Returned)),
        Err(_) => Err(Refusal::field("state", invalid::number(number, "a value of TransferState"))),
    }
}

pub fn transfer_id(field: &'static str, name: &str) -> Result<TransferId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let id = fields.transfer(field, name);
    fields.done(id)
}

/// A placeholder for a reversal's payee until the gateway has looked it up. No account has this id.
pub(super) fn unresolved_payee() -> AccountId {
    AccountKind::Wallet.system_id(Currency::CNY, Slot::of(0))
}

impl Intent {
    /// The transfer that it reverses, if the payee still has to be looked up.
    #[inline]
    #[must_use]
    pub fn unresolved_reversal(&self) -> Option<TransferId> {
        let Command::Reverse { credit, transfer } = *self.request.command.bare() else {
            return None;
        };
        (credit == unresolved_payee()).then_some(transfer)
    }

    /// Sets the payee of a reversal.
    pub fn resolve_reversal(&mut self, payee: AccountId) {
        if let Command::Reverse { credit, .. } = self.request.command.bare_mut() {
            *credit = payee;
            // A wrapper command repeats the subject, so it must be rebuilt.
            self.request.attach(|_| {});
        }
    }
}
