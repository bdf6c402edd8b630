//! Wallet closures: their requests, their view and their events.

use ledger::{Account, AccountId, Blockers, Command, Currency, Order};
use products::closure::{
    Action, Body, CardPayout, Cause, ClosureEvent, IDLE_DAYS, IDLE_DAYS_DEFAULT, Notice,
    STATEMENT_BYTES_MAX, State, Terms, Wallet,
};

use super::answers::timestamp;
use super::context::TenantContext;
use super::envelopes::money;
use super::fields::Fields;
use super::names::{account_name, key, repayment_name};
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use super::{Made, invalid};
use crate::proto::v1;

/// A checked request to a closure.
#[derive(Clone, Debug)]
pub struct ClosureCall {
    key: ledger::Key,
    pub wallet: Wallet,
    pub action: Action,
}

impl ClosureCall {
    /// Creates the closure, if there is none yet.
    #[must_use]
    pub fn make(&self, currency: Currency) -> Intent {
        let (order, terms) =
            (self.wallet.closure(), Terms { account: self.wallet.account }.encode());
        intent(
            self.key,
            self.wallet.tenant,
            Command::Make { order, currency, terms, seed: [0; 32] },
        )
    }

    #[must_use]
    pub fn act(&self) -> Intent {
        let Wallet { tenant, account } = self.wallet;
        let command = Command::Act { order: self.wallet.closure(), action: self.action.encode() };
        let made = self.action.payout().map(|_| Made::RepaymentIn(account.slot()));
        Intent { made, payer: Some(account), ..intent(self.key, tenant, command) }
    }
}

/// A request of the `Closures` service that changes something.
pub trait ClosureRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<ClosureCall, Refusal>;
}

/// Reads the fields that follow the key and the account.
type ReadAction<T> = fn(&T, &mut Fields<'_>, AccountId) -> Option<Action>;

macro_rules! closure_requests {
    ($($request:ident => $action:expr,)*) => {$(
        impl ClosureRequest for v1::$request {
            fn read(&self, context: TenantContext<'_>) -> Result<ClosureCall, Refusal> {
                let read_action: ReadAction<Self> = $action;
                let (key, mut fields) = (key(&self.idempotency_key)?, Fields::of(context));
                let account = fields.account("account", &self.account);
                let action = account.and_then(|account| read_action(self, &mut fields, account));
                let (account, action) = fields.done(account.zip(action))?;
                Ok(ClosureCall { key, wallet: Wallet { tenant: context.tenant, account }, action })
            }
        }
    )*};
}

closure_requests! {
    SweepWalletRequest => sweep,
    ClaimBalanceRequest => claim,
    SetDormancyRequest => dormancy,
    ObjectToClosureRequest => objection,
    ForceCloseRequest => |_, _, _| Some(Action::ForceClose),
    CancelClosureRequest => |_, _, _| Some(Action::Cancel),
    DismissObjectionRequest => |_, _, _| Some(Action::Dismiss),
    EraseWalletRequest => |_, _, account| Some(Action::Erase(account)),
}

fn sweep(
    request: &v1::SweepWalletRequest,
    fields: &mut Fields<'_>,
    account: AccountId,
) -> Option<Action> {
    let to_card = match (request.card.as_str(), request.amount.as_ref()) {
        ("", None) => None,
        (card, amount) => Some(payout(card, amount, fields, account)?),
    };
    Some(Action::Close { account, to_card })
}

fn claim(
    request: &v1::ClaimBalanceRequest,
    fields: &mut Fields<'_>,
    account: AccountId,
) -> Option<Action> {
    let payout = payout(&request.card, request.amount.as_ref(), fields, account)?;
    Some(Action::Claim { payout, is_approved: false })
}

fn payout(
    card: &str,
    amount: Option<&v1::Money>,
    fields: &mut Fields<'_>,
    account: AccountId,
) -> Option<CardPayout> {
    if card.is_empty() {
        fields.wrong("card", invalid::card(card));
    }
    let card = fields.own_card("card", card, Some(account)).flatten();
    let (card, (amount, currency)) = card.zip(fields.money(amount))?;
    Some(CardPayout { card, amount, currency })
}

fn dormancy(
    request: &v1::SetDormancyRequest,
    fields: &mut Fields<'_>,
    _: AccountId,
) -> Option<Action> {
    let Some(sent) = request.idle_days else {
        return Some(Action::SetDormancy((!request.is_off).then_some(IDLE_DAYS_DEFAULT)));
    };
    let days = u16::try_from(sent).ok().filter(|days| IDLE_DAYS.contains(days));
    if request.is_off {
        fields.wrong("idle_days", format!("{sent} contradicts is_off; send only one of them"));
    } else if days.is_none() {
        let expected = format!("{} to {} days", IDLE_DAYS.start(), IDLE_DAYS.end());
        fields.wrong("idle_days", invalid::number(sent, expected));
    }
    Some(Action::SetDormancy(Some(days?)))
}

fn objection(
    request: &v1::ObjectToClosureRequest,
    fields: &mut Fields<'_>,
    _: AccountId,
) -> Option<Action> {
    let statement = &request.statement;
    let fault = if !(1..=STATEMENT_BYTES_MAX).contains(&statement.len()) {
        invalid::length(statement, &format!("1 to {STATEMENT_BYTES_MAX} bytes"))
    } else if statement.chars().any(char::is_control) {
        invalid::text(statement, "has a control character", "one line of text")
    } else {
        return Some(Action::Object(statement.clone()));
    };
    fields.wrong("statement", fault);
    None
}

/// The closure of a wallet, which may have no order yet.
#[must_use]
pub fn closure(wallet: &Account, order: Option<&Order>) -> v1::Closure {
    let body = order.and_then(Body::read).unwrap_or_else(|| Body::new(wallet.id));
    let state = match body.state(wallet) {
        State::Open => v1::ClosureState::Open,
        State::Notified => v1::ClosureState::Notified,
        State::Objected => v1::ClosureState::Objected,
        State::Closing => v1::ClosureState::Closing,
        State::Closed => v1::ClosureState::Closed,
    };
    v1::Closure {
        account: account_name(wallet.id),
        state: state.into(),
        idle_days: body.dormancy.filter(|_| !wallet.closed).map(|it| it.idle_days.into()),
        notice: body.notice.map(notice),
        unclaimed: Some(money(wallet.currency, order.map_or(0, |order| order.balance))),
        payout: body.payout.map(|order| repayment_name(order.into())).unwrap_or_default(),
        pending_payouts: body.payouts_pending,
        erase_time: body.erased_at.map(timestamp),
    }
}

fn notice(notice: Notice) -> v1::ClosureNotice {
    let cause = match notice.cause {
        Cause::Dormancy => v1::ClosureCause::Dormancy,
        Cause::Risk => v1::ClosureCause::Risk,
    };
    v1::ClosureNotice {
        cause: cause.into(),
        close_time: Some(timestamp(notice.close_at)),
        blockers: notice.blockers.names().map(str::to_owned).collect(),
        review_time: notice.review_by().map(timestamp),
        objection: notice.objection.map(|objection| objection.statement).unwrap_or_default(),
    }
}

pub(super) const fn event_word(event: &ClosureEvent) -> &'static str {
    match event {
        ClosureEvent::Notified(..) => "closure.notified",
        ClosureEvent::Objected => "closure.objected",
        ClosureEvent::Dismissed => "closure.objection_dismissed",
        ClosureEvent::Cancelled => "closure.cancelled",
        ClosureEvent::Blocked(_) => "closure.blocked",
        ClosureEvent::Unclaimed(_) => "closure.unclaimed",
    }
}

pub(super) fn event(mut shown: v1::Event, event: ClosureEvent, currency: Currency) -> v1::Event {
    shown.subject = format!("{}/closure", shown.account);
    match event {
        ClosureEvent::Notified(cause, close_at) => {
            let blockers = Blockers::default();
            shown.closure = Some(notice(Notice { cause, close_at, objection: None, blockers }));
        }
        ClosureEvent::Blocked(blockers) => {
            shown
                .closure
                .get_or_insert_default()
                .blockers
                .extend(blockers.names().map(str::to_owned));
        }
        ClosureEvent::Unclaimed(amount) => shown.amount = Some(money(currency, amount.minor())),
        ClosureEvent::Objected | ClosureEvent::Dismissed | ClosureEvent::Cancelled => {}
    }
    shown
}
