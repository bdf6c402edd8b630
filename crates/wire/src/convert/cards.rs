//! Converts the requests and views of holder verification, repayment plans and shared reminders.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use ledger::{AccountId, Amount, Command, Currency, Key, TenantId, Time};
use products::customer::{
    Action, Body, CardAction, CardId, EntryState, NewPlan, PLAN_ENTRIES_MAX, PlanEntry,
    SHARED_ACCOUNTS_MAX,
};

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::customers::{NewCard, ask_card, named_card, new_card};
use super::derive::customer_of;
use super::directory::read_time;
use super::envelopes::money;
use super::fields::Fields;
use super::invalid;
use super::names::{card_name, key};
use super::refusal::Refusal;
use super::repayments::Banks;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

/// Maximum bytes of a holder's name: 42 Chinese characters.
const HOLDER_NAME_BYTES_MAX: usize = 128;

/// A holder's name or a one-time code. Only the bank sees it; [`fmt::Debug`] does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct HolderSecret(String);

impl fmt::Debug for HolderSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HolderSecret(…)")
    }
}

impl HolderSecret {
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CardCall {
    pub key: Key,
    pub tenant: TenantId,
    pub account: AccountId,
    pub card: CardId,
}

impl CardCall {
    /// The request for an action. Its response names the card.
    #[must_use]
    pub fn intent(self, action: CardAction) -> Intent {
        let Self { key, tenant, account, card } = self;
        let (order, action) = (customer_of(tenant, account), Action::Card(action).encode());
        let made = Some(Made::Card(account, card));
        Intent { made, ..intent(key, tenant, Command::Act { order, action }) }
    }
}

/// Parses a request to start a verification: the card, and its holder's name.
///
/// # Errors
/// If a field is invalid. The error never contains the number or the name.
pub fn card_to_verify(
    asked: v1::VerifyCardRequest,
    context: TenantContext<'_>,
    banks: &Banks,
) -> Result<(NewCard, HolderSecret), Refusal> {
    let v1::VerifyCardRequest {
        idempotency_key,
        account,
        bank,
        number,
        holder_name,
        label,
        is_others,
    } = asked;
    let binding = v1::BindCardRequest { idempotency_key, account, bank, number, label, is_others };
    let (card, name) = (new_card(&binding, context, banks)?, holder_name.trim());
    if !(1..=HOLDER_NAME_BYTES_MAX).contains(&name.len()) || name.contains(char::is_control) {
        let why = "missing or not a valid name; use 1 to 128 bytes without control characters";
        return Err(Refusal::field("holder_name", why));
    }
    Ok((card, HolderSecret(name.to_owned())))
}

/// Parses a request to complete a verification: the card, and the code.
///
/// # Errors
/// If a field is invalid. The error never contains the code.
pub fn card_to_confirm(
    asked: &v1::ConfirmCardRequest,
    context: TenantContext<'_>,
) -> Result<(CardCall, HolderSecret), Refusal> {
    let (key, code) = (key(&asked.idempotency_key)?, asked.code.trim());
    let (account, card) = named_card("name", &asked.name, context)?;
    if !(4..=10).contains(&code.len()) || !code.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        let why =
            "missing or not a valid code; use the 4 to 10 letters or digits that the bank sent";
        return Err(Refusal::field("code", why));
    }
    Ok((CardCall { key, tenant: context.tenant, account, card }, HolderSecret(code.to_owned())))
}

fn owner(card: &str, context: TenantContext<'_>) -> Option<AccountId> {
    named_card("name", card, context).ok().map(|(account, _)| account)
}

impl ToIntent for v1::SetRepaymentPlanRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context: TenantContext<'_> = context.into();
        ask_card(&self.idempotency_key, &self.name, context, |fields, card| {
            let from = fields.own_card("from_card", &self.from_card, owner(&self.name, context));
            if from == Some(Some(card)) {
                fields.wrong("from_card", "is the card to be repaid; use another card, or omit it");
            }
            let (entries, currency) = read_entries(fields, &self.entries)?;
            let plan = NewPlan { card, from: from?, currency, entries };
            Some(Action::Card(CardAction::SetPlan(plan)))
        })
    }
}

/// The entries in order of time, and their one currency.
fn read_entries(
    fields: &mut Fields<'_>,
    asked: &[v1::NewPlanEntry],
) -> Option<(Vec<(Time, Amount)>, Currency)> {
    if !(1..=PLAN_ENTRIES_MAX).contains(&asked.len()) {
        fields.wrong("entries", invalid::list(asked.len(), PLAN_ENTRIES_MAX));
        return None;
    }
    let (mut entries, mut currency) = (BTreeMap::new(), None);
    for (index, entry) in asked.iter().enumerate() {
        let field = |name: &str| format!("entries[{index}].{name}");
        let Some(v1::Money { currency_code: code, units_minor }) = &entry.amount else {
            fields.wrong(field("amount"), "missing; send an amount and its currency");
            continue;
        };
        let why = match Currency::from_code(code) {
            Ok(own) if own == *currency.get_or_insert(own) => None,
            Ok(_) => Some(invalid::text(code, "differs from an earlier entry's", "one currency")),
            Err(_) => Some(invalid::currency(code)),
        };
        if let Some(why) = why {
            fields.wrong(field("amount.currency_code"), why);
        }
        let amount = fields.amount(field("amount.units_minor"), *units_minor);
        match entry.due_time.as_ref().and_then(read_time) {
            None => fields.wrong(field("due_time"), "missing or malformed; send a future time"),
            Some(at) if entries.contains_key(&at) => {
                fields
                    .wrong(field("due_time"), "repeats an earlier entry's; merge the two entries");
            }
            Some(at) => entries.extend(amount.map(|amount| (at, amount))),
        }
    }
    Some((entries.into_iter().collect(), currency?))
}

impl ToIntent for v1::CancelRepaymentPlanRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |_, card| {
            Some(Action::Card(CardAction::CancelPlan(card)))
        })
    }
}

impl ToIntent for v1::ShareCardReminderRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context: TenantContext<'_> = context.into();
        ask_card(&self.idempotency_key, &self.name, context, |fields, card| {
            if self.accounts.len() > SHARED_ACCOUNTS_MAX {
                fields.wrong("accounts", invalid::list(self.accounts.len(), SHARED_ACCOUNTS_MAX));
                return None;
            }
            let accounts = self.accounts.iter().map(|name| fields.account("accounts", name));
            let accounts: BTreeSet<_> = accounts.collect::<Option<_>>()?;
            if owner(&self.name, context).is_some_and(|owner| accounts.contains(&owner)) {
                fields.wrong("accounts", "includes the card's own account; name only others");
            }
            Some(Action::Card(CardAction::ShareReminder(card, accounts.into_iter().collect())))
        })
    }
}

/// The verification for which a code can be entered now.
pub(super) fn verification(body: &Body, now: Time) -> Option<v1::CardVerification> {
    let pending = body.verification(now)?;
    (pending.is_code_sent && pending.attempts_left() > 0).then(|| v1::CardVerification {
        card: card_name(body.account, pending.card.id),
        last_four: format!("{:04}", pending.card.last_four),
        label: pending.card.label.clone(),
        expire_time: Some(timestamp(pending.expires_at)),
        attempts_left: pending.attempts_left(),
    })
}

pub(super) fn plan(body: &Body, card: CardId, currency: Currency) -> Option<v1::RepaymentPlan> {
    let plan = body.plans().iter().find(|plan| plan.card == card)?;
    let entry = |entry: &PlanEntry| {
        let state = match entry.state {
            EntryState::Scheduled { .. } => v1::PlanEntryState::Scheduled,
            EntryState::UnderWay => v1::PlanEntryState::UnderWay,
            EntryState::Repaid => v1::PlanEntryState::Repaid,
            EntryState::Missed => v1::PlanEntryState::Missed,
            EntryState::Declined => v1::PlanEntryState::Declined,
        };
        v1::PlanEntry {
            due_time: Some(timestamp(entry.at)),
            amount: Some(money(currency, entry.amount.minor())),
            state: state.into(),
            next_time: entry.next().map(timestamp),
        }
    };
    Some(v1::RepaymentPlan {
        entries: plan.entries.iter().map(entry).collect(),
        from_card: plan.from.map(|from| card_name(body.account, from)).unwrap_or_default(),
    })
}
