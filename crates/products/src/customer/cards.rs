//! What a customer's cards have besides their binding: holder verification, lasting marks, repayment
//! plans and shared reminders.

mod funding;
mod loss;
mod marks;
mod plan;
mod sharing;
mod verification;

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency, Order, Present, Rejection, Step, Time};

pub use funding::CardFunding;
pub(super) use loss::release_lost_cards;
pub(super) use marks::Mark;
pub(super) use plan::EntryId;
pub use plan::{EntryState, PLAN_ENTRIES_MAX, PLAN_MS_MAX, Plan, PlanEntry};
pub use sharing::SHARED_ACCOUNTS_MAX;
pub use verification::{
    BankVerdict, CODE_ATTEMPTS_MAX, CheckId, VERIFICATION_MS, VERIFICATIONS_A_DAY_MAX, Verification,
};

use super::body::{Body, CARDS_MAX, Card, LABEL_BYTES_MAX};
use crate::event::EventKind;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::repayment::{CARD_BYTES_MAX, WINDOW_MS_MAX};

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CardAction {
    /// Starts a verification, and counts it. The gateway may then have the bank check the name.
    CheckName(Card, CheckId),
    /// Counts an attempt. The gateway may then have the bank check the code.
    CheckCode(CardId, CheckId),
    /// Records the bank's answer to either check.
    Checked(CheckId, BankVerdict),
    /// Replaces a card's repayment plan.
    SetPlan(NewPlan),
    CancelPlan(CardId),
    /// Replaces the accounts that get a copy of a card's reminders.
    ShareReminder(CardId, Vec<AccountId>),
    /// Records what the bank reported with the card's token.
    SetFunding(CardId, CardFunding),
    /// Stops the repayments that a payout may stand for, which a restore has lost. Only a gateway sends it, before it clears the payout.
    LostPayout,
    /// Notes that a restore has lost a debit of a card. Only a gateway sends it, before it clears the debit.
    LostDebit,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewPlan {
    /// The card to repay.
    pub card: CardId,
    /// The card that pays. `None` pays from the account.
    pub from: Option<CardId>,
    /// Must be the account's currency.
    pub currency: Currency,
    /// The time and amount of each repayment, in strictly ascending order of time.
    pub entries: Vec<(Time, Amount)>,
}

/// The part of a customer's body that these actions write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct CardState {
    verification: Option<Verification>,
    /// The last day on which verifications were started, and how many.
    started: (BusinessDate, u8),
    verified: Vec<CardId>,
    plans: Vec<Plan>,
    shared: Vec<(CardId, AccountId)>,
}

impl Body {
    /// Drops what belongs to a card that was unbound, including the plans that it pays for.
    pub(super) fn forget_card(&mut self, card: CardId) {
        self.card_funding.remove(&card);
        let state = &mut self.card_state;
        state.verification.take_if(|verification| verification.card.id == card);
        state.verified.retain(|verified| *verified != card);
        state.plans.retain(|plan| plan.card != card && plan.from != Some(card));
        state.shared.retain(|(shared, _)| *shared != card);
    }
}

pub(super) fn ask(
    mut body: Body,
    action: CardAction,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let now = present.now;
    let card = match action {
        CardAction::CheckName(card, check) => return body.check_name(card, check, present),
        CardAction::CheckCode(card, check) => return body.check_code(card, check, now),
        CardAction::Checked(check, verdict) => return body.checked(check, verdict, present),
        CardAction::SetFunding(card, funding) => {
            body.set_card_funding(card, funding, now);
            return Ok(body.step());
        }
        CardAction::LostPayout => return Ok(body.stop_for_lost_payout(present)),
        CardAction::LostDebit => {
            return Ok(Body { debit_lost_at: present.restored(), ..body }.step());
        }
        CardAction::SetPlan(plan) => {
            body.set_plan(&plan, order, present)?;
            let total =
                plan.entries.iter().map(|(_, amount)| amount.minor()).fold(0, u64::saturating_add);
            return Ok(body.schedule_step(
                plan.card,
                total.min(ledger::AMOUNT_MAX),
                order,
                present,
            ));
        }
        CardAction::CancelPlan(card) => {
            body.card(card).ok_or(Rejection::CardNotFound)?;
            body.remove_plan(card);
            card
        }
        CardAction::ShareReminder(card, accounts) => {
            body.share_reminder(card, &accounts, present)?;
            card
        }
    };
    Ok(body.step().report(EventKind::CardChanged { card }.to(body.account)))
}

pub(super) fn check_label(label: &str) -> Result<(), Rejection> {
    let is_one = label.len() <= LABEL_BYTES_MAX && !label.chars().any(char::is_control);
    if is_one { Ok(()) } else { Err(Rejection::InvalidCommand) }
}

pub(super) fn bind(body: &mut Body, card: Card) -> Result<(), Rejection> {
    check_label(&card.label)?;
    let is_sound = (1..=CARD_BYTES_MAX).contains(&card.token.len())
        && card.token.bytes().all(|byte| byte.is_ascii_graphic())
        && (1..=WINDOW_MS_MAX).contains(&card.window_ms)
        && card.last_four < 10_000
        && card.brand.len() <= CARD_BYTES_MAX;
    if !is_sound {
        return Err(Rejection::InvalidCommand);
    }
    if let Ok(known) = body.card_mut(card.id) {
        // A card stays marked as another person's, so that rebinding cannot raise its limit.
        let is_others = known.is_others || card.is_others;
        *known = Card { is_others, ..card };
        return Ok(());
    }
    if body.cards.len() >= CARDS_MAX {
        return Err(Rejection::TooManyCards);
    }
    body.drop_mark(&card);
    body.cards.push(card);
    Ok(())
}
