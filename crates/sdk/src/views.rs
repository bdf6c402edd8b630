//! The accounts, holds and postings that reads return.
//!
//! Balances are `i64` minor units, because some accounts can be negative.

use ledger::{
    AccountId, AccountKind, Amount, Authority, Currency, FreezeScope, HoldId, HoldState, Side,
    Time, TransferId,
};
use wire::convert::{account_id, hold_id, read_counter};
use wire::proto::v1;

use crate::posted::{time, transfer_id};
use crate::repayments::RepaymentKind;

/// The point in a shard's log that a response reflects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The log index of the shard that answered.
    pub index: u64,
    /// Log time at that index.
    pub time: Time,
}

/// One freeze of an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Freeze {
    /// The authority that ordered the freeze.
    pub authority: Authority,
    /// What a freeze blocks.
    pub scope: FreezeScope,
}

/// An account. Balances are in minor units, and can be negative unless it is a wallet.
///
/// Overdraft and external accounts have the `kind` of a wallet; see [`crate::Annotated::overdraft`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The id.
    pub id: AccountId,
    /// The kind that the API lists. A kind that it does not list, such as a receivable, has the nearest one on the same side.
    pub kind: AccountKind,
    /// The currency.
    pub currency: Currency,
    /// The posted balance.
    pub posted: i64,
    /// The amount reserved by active holds and by transactions.
    pub held: i64,
    /// The available balance: posted less held, plus any overdraft limit.
    pub available: i64,
    /// Starts at 1 and increases with each change.
    pub version: u64,
    /// When it was opened.
    pub opened_at: Time,
    /// The active freezes.
    pub freezes: Vec<Freeze>,
    /// The number of active holds.
    pub active_holds: u32,
    /// Whether the account is permanently closed.
    pub closed: bool,
    /// The log position that this response reflects.
    pub position: Position,
}

/// A reservation of funds. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The id.
    pub id: HoldId,
    /// The payer.
    pub debit: AccountId,
    /// The payee.
    pub credit: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The amount originally reserved.
    pub amount: i64,
    /// The amount posted to the credit account.
    pub posted: i64,
    /// The amount still reserved.
    pub remaining: i64,
    /// The current state.
    pub state: HoldState,
    /// When it expires.
    pub expires_at: Time,
    /// The log position that this response reflects.
    pub position: Position,
}

/// One line of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Posting {
    /// The transfer that it belongs to.
    pub transfer: TransferId,
    /// The zero-based index of the leg within the transfer.
    pub leg: u32,
    /// Whether a posting is a debit or a credit.
    pub side: Side,
    /// The currency.
    pub currency: Currency,
    /// The amount.
    pub amount: Amount,
    /// The account's balance after this posting.
    pub balance: i64,
    /// The counterparty.
    pub counter: AccountId,
    /// When it was posted, in log time.
    pub at: Time,
    /// The kind of posting.
    pub kind: JournalKind,
    /// If the counterparty is a repayment that can be read, its kind.
    pub repayment_kind: Option<RepaymentKind>,
    /// The transfer that this posting reverses.
    pub reverses: Option<TransferId>,
}

impl Position {
    pub(crate) fn read(position: Option<&v1::Position>) -> Option<Self> {
        let position = position?;
        Some(Self { index: position.index, time: time(position.log_time.as_ref())? })
    }
}

impl Account {
    /// The reference that credits a bank transfer to it. Only wallets and overdraft accounts have one.
    #[must_use]
    pub fn wire_reference(&self) -> Option<crate::WireReference> {
        crate::WireReference::is_given_to(self.kind)
            .then(|| crate::WireReference::new(self.id, self.opened_at))
    }

    pub(crate) fn read(account: &v1::Account) -> Option<Self> {
        let (posted, currency) = money(account.posted.as_ref())?;
        let id = account_id("name", &account.name).ok()?;
        let kind = match account.kind() {
            v1::AccountKind::Unspecified => return None,
            // An older gateway sends all three as a wallet.
            v1::AccountKind::Wallet => [AccountKind::Overdraft, AccountKind::External]
                .into_iter()
                .find(|kind| kind.name() == account.exact_kind)
                .unwrap_or(AccountKind::Wallet),
            v1::AccountKind::Overdraft => AccountKind::Overdraft,
            v1::AccountKind::External => AccountKind::External,
            v1::AccountKind::Opening => AccountKind::Opening,
            v1::AccountKind::DueTo => AccountKind::DueTo(AccountKind::peer_of(id)),
            v1::AccountKind::DueFrom => AccountKind::DueFrom(AccountKind::peer_of(id)),
            v1::AccountKind::Suspense => AccountKind::Suspense,
            v1::AccountKind::Envelope => AccountKind::Envelope,
            v1::AccountKind::Unclaimed => AccountKind::Unclaimed,
            v1::AccountKind::Offer => AccountKind::Offer,
            v1::AccountKind::Repayment => AccountKind::Repayment,
            v1::AccountKind::BankOut => AccountKind::BankOut(AccountKind::peer_of(id)),
            v1::AccountKind::Late => AccountKind::Late,
            v1::AccountKind::Charge => AccountKind::Charge,
            v1::AccountKind::Fees => AccountKind::Fees,
            v1::AccountKind::Customer => AccountKind::Customer,
            v1::AccountKind::BankIn => AccountKind::BankIn(AccountKind::peer_of(id)),
            v1::AccountKind::Endpoint => AccountKind::Endpoint,
            v1::AccountKind::Reserve => AccountKind::Reserve(AccountKind::peer_of(id)),
        };
        let closed = match account.state() {
            v1::AccountState::Unspecified => return None,
            v1::AccountState::Open => false,
            v1::AccountState::Closed => true,
        };
        Some(Self {
            id,
            kind,
            currency,
            posted,
            held: money(account.held.as_ref())?.0,
            available: money(account.available.as_ref())?.0,
            version: account.version,
            opened_at: time(account.create_time.as_ref())?,
            freezes: account.freezes.iter().map(freeze).collect::<Option<_>>()?,
            active_holds: account.active_holds,
            closed,
            position: Position::read(account.position.as_ref())?,
        })
    }
}

impl Hold {
    pub(crate) fn read(hold: &v1::Hold) -> Option<Self> {
        let (amount, currency) = money(hold.amount.as_ref())?;
        let state = match hold.state() {
            v1::HoldState::Unspecified => return None,
            v1::HoldState::Active => HoldState::Active,
            v1::HoldState::Posted => HoldState::Posted,
            v1::HoldState::Voided => HoldState::Voided,
            v1::HoldState::Expired => HoldState::Expired,
        };
        Some(Self {
            id: hold_id("name", &hold.name).ok()?,
            debit: account_id("debit_account", &hold.debit_account).ok()?,
            credit: account_id("credit_account", &hold.credit_account).ok()?,
            currency,
            amount,
            posted: money(hold.posted.as_ref())?.0,
            remaining: money(hold.remaining.as_ref())?.0,
            state,
            expires_at: time(hold.expire_time.as_ref())?,
            position: Position::read(hold.position.as_ref())?,
        })
    }
}

impl Posting {
    pub(crate) fn read(posting: &v1::Posting) -> Option<Self> {
        let (amount, currency) = money(posting.amount.as_ref())?;
        let (side, kind) = (read_side(posting.side())?, read_kind(posting.kind())?);
        let reverses = match posting.reverses.as_str() {
            "" => None,
            name => Some(transfer_id(name)?),
        };
        Some(Self {
            transfer: transfer_id(&posting.transfer)?,
            leg: posting.leg,
            side,
            currency,
            amount: Amount::from_minor(u64::try_from(amount).ok()?).ok()?,
            balance: money(posting.balance.as_ref())?.0,
            counter: read_counter(&posting.counter_account).ok()?,
            at: time(posting.post_time.as_ref())?,
            kind,
            repayment_kind: RepaymentKind::read(posting.repayment_kind()),
            reverses,
        })
    }
}

pub(crate) fn money(money: Option<&v1::Money>) -> Option<(i64, Currency)> {
    let money = money?;
    Some((money.units_minor, Currency::from_code(&money.currency_code).ok()?))
}

fn freeze(freeze: &v1::Freeze) -> Option<Freeze> {
    let authority = match freeze.authority() {
        v1::Authority::Unspecified => return None,
        v1::Authority::User => Authority::User,
        v1::Authority::Risk => Authority::Risk,
        v1::Authority::Judicial => Authority::Judicial,
    };
    let scope = match freeze.scope() {
        v1::FreezeScope::Unspecified => return None,
        v1::FreezeScope::Debit => FreezeScope::Debit,
        v1::FreezeScope::All => FreezeScope::All,
    };
    Some(Freeze { authority, scope })
}

pub(crate) const fn read_side(side: v1::Side) -> Option<Side> {
    match side {
        v1::Side::Unspecified => None,
        v1::Side::Debit => Some(Side::Debit),
        v1::Side::Credit => Some(Side::Credit),
    }
}

/// The kind of posting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum JournalKind {
    /// An opening balance.
    Opening,
    /// A single-leg or multi-leg transfer.
    Transfer,
    /// A posted (captured) hold.
    Post,
    /// A reversal of a transfer.
    Reversal,
    /// A transfer returned to the payer because the payee's shard rejected it.
    Return,
    /// A payment into or out of a red envelope.
    Envelope,
    /// An offer that was sent or accepted.
    Offer,
    /// A payment to or from a card.
    Repayment,
    /// A payment into or out of a charge.
    Charge,
    /// Money back to the payer of an envelope, offer, repayment or charge, after a refund, expiry, return or failed
    /// payout.
    Refund,
    /// Unclaimed funds that could not be credited earlier.
    Unclaimed,
}

pub(crate) const fn read_kind(kind: v1::JournalKind) -> Option<JournalKind> {
    match kind {
        v1::JournalKind::Unspecified => None,
        v1::JournalKind::Opening => Some(JournalKind::Opening),
        v1::JournalKind::Transfer => Some(JournalKind::Transfer),
        v1::JournalKind::Post => Some(JournalKind::Post),
        v1::JournalKind::Reversal => Some(JournalKind::Reversal),
        v1::JournalKind::Return => Some(JournalKind::Return),
        v1::JournalKind::Envelope => Some(JournalKind::Envelope),
        v1::JournalKind::Offer => Some(JournalKind::Offer),
        v1::JournalKind::Repayment => Some(JournalKind::Repayment),
        v1::JournalKind::Charge => Some(JournalKind::Charge),
        v1::JournalKind::Refund => Some(JournalKind::Refund),
        v1::JournalKind::Unclaimed => Some(JournalKind::Unclaimed),
    }
}

#[cfg(test)]
mod tests {
    use ledger::{AccountKind, OrderId, PostingKey, Slot};

    use super::*;

    /// What a gateway sends for a payment to an order of a product that is not released yet.
    fn future_posting() -> (AccountId, v1::Posting) {
        let id = |kind| OrderId::new(kind, 7 << 12, Slot::of(0)).to_u128();
        // Products are numbered in the id: unclaimed money 2, offers 3, and none has 13.
        let step = id(AccountKind::Offer).checked_sub(id(AccountKind::Unclaimed)).unwrap();
        let future = id(AccountKind::Offer).checked_add(step.checked_mul(10).unwrap()).unwrap();
        let counter = AccountId::from_u128(future);
        assert_eq!(OrderId::of_payee(counter).unwrap().kind(), None);
        let posting = ledger::Posting {
            key: PostingKey { account: AccountId::from_u128(1), index: 2, position: 3, line: 0 },
            counter,
            amount: 5,
            balance: 6,
            at: Time(7),
            kind: ledger::JournalKind::Order,
            reverses: None,
            part_of: None,
        };
        (counter, wire::convert::posting(&posting, 0, Currency::CNY).unwrap())
    }

    #[test]
    fn a_new_kind_of_posting_is_read_as_the_nearest_listed_one() {
        let (counter, sent) = future_posting();
        assert_eq!(sent.exact_kind, "order");
        let read = Posting::read(&sent).unwrap();
        assert_eq!((read.kind, read.counter, read.balance), (JournalKind::Transfer, counter, 6));
    }

    #[test]
    fn the_listed_kinds_are_closed_because_another_is_unreadable() {
        let listed = (1..1_000).filter(|kind| v1::JournalKind::try_from(*kind).is_ok());
        assert!(listed.eq(1..=11), "send a new kind in `exact_kind`");
        assert_eq!(Posting::read(&v1::Posting { kind: 12, ..future_posting().1 }), None);
    }
}
