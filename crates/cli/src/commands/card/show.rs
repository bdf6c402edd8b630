//! Output views of customers, cards and card bills.

use client::{
    AutopayEnd, CardBill, CardDetails, CardId, Cards, Customer, Identity, Part, Schedule,
};
use ledger::Currency;
use serde::Serialize;

use crate::commands::context::CliContext;
use crate::commands::views::Amount;
use app::output::{Paint, Show, time};

#[derive(Debug, Serialize)]
pub(super) struct CustomerView {
    account: String,
    level: u32,
    day_max: Amount,
    repaid_today: Amount,
    class: u32,
    is_name_checked: bool,
    is_face_checked: bool,
    pay_max: Amount,
    paid: Amount,
    #[serde(flatten)]
    cards: CardsView,
    position: u64,
    #[serde(skip)]
    name: String,
}

#[derive(Debug, Serialize)]
struct CardsView {
    cards: Vec<CardView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    card_verification: Option<VerificationView>,
}

#[derive(Debug, Serialize)]
struct VerificationView {
    card: String,
    last_four: String,
    expire_time: String,
    attempts_left: u32,
}

#[derive(Debug, Serialize)]
struct EntryView {
    due_time: String,
    amount: Amount,
    state: &'static str,
}

#[derive(Debug, Serialize)]
struct CardView {
    card: String,
    bank: String,
    brand: String,
    last_four: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    fingerprint: String,
    label: String,
    is_others: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    autopay: Option<AutopayView>,
    remind_days: u32,
    is_verified: bool,
    plan: Vec<EntryView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    plan_from: Option<String>,
    reminder_accounts: Vec<String>,
    #[serde(skip)]
    reminder_names: Vec<String>,
}

#[derive(Debug, Serialize)]
struct AutopayView {
    day: u32,
    at: String,
    part: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    or_card: Option<String>,
    next_time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_end: Option<&'static str>,
}

impl CustomerView {
    pub(super) fn new(customer: &Customer, cards: &Cards, context: &CliContext<'_>) -> Self {
        let amount = |minor| Amount::new(minor, customer.currency);
        let Identity { class, is_name_checked, is_face_checked } = customer.identity;
        Self {
            account: customer.account.to_string(),
            level: customer.level,
            day_max: amount(customer.day_max),
            repaid_today: amount(customer.repaid_today),
            class,
            is_name_checked,
            is_face_checked,
            pay_max: amount(customer.pay_max),
            paid: amount(customer.paid),
            cards: CardsView::new(cards, customer.currency, context),
            position: customer.position.index,
            name: context.name(customer.account),
        }
    }
}

impl CardView {
    fn new(details: &CardDetails, currency: Currency, context: &CliContext<'_>) -> Self {
        let CardDetails { card, reminder_accounts, .. } = details;
        let plan = details.plan.iter().map(|entry| EntryView {
            due_time: time(entry.at),
            amount: Amount::new(entry.amount.amount.minor().cast_signed(), currency),
            state: entry.state.name(),
        });
        let autopay = card.autopay.map(|autopay| {
            let Schedule { day, hour, minute, part, or_card } = autopay.schedule;
            let (part, amount) = match part {
                Part::Full => ("full", None),
                Part::Minimum => ("minimum", None),
                Part::Fixed(amount) => ("fixed", i64::try_from(amount.minor()).ok()),
                Part::Nothing => ("nothing", None),
            };
            AutopayView {
                day,
                at: format!("{hour:02}:{minute:02}"),
                part,
                amount: amount.map(|minor| Amount::new(minor, currency)),
                or_card: or_card.map(|card| card.to_string()),
                next_time: time(autopay.next),
                last_end: autopay.last.map(|(end, _)| match end {
                    AutopayEnd::Repaid => "repaid",
                    AutopayEnd::NothingOwed => "nothing owed",
                    AutopayEnd::Missed => "missed",
                    AutopayEnd::Told => "told",
                }),
            }
        });
        Self {
            card: card.id.to_string(),
            bank: card.bank.clone(),
            brand: card.brand.clone(),
            last_four: card.last_four.clone(),
            fingerprint: card.fingerprint.clone(),
            label: card.label.clone(),
            is_others: card.is_others,
            remind_days: card.remind_days,
            is_verified: details.is_verified,
            plan: plan.collect(),
            plan_from: details.plan_from.map(|card| card.to_string()),
            reminder_accounts: reminder_accounts.iter().map(ToString::to_string).collect(),
            reminder_names: reminder_accounts.iter().map(|id| context.name(*id)).collect(),
            autopay,
        }
    }
}

impl Show for CustomerView {
    fn text(&self, paint: Paint) -> String {
        [
            format!("account    {}", paint.bold(&self.name)),
            format!(
                "repaid     {} today, of {} (level {})",
                self.repaid_today, self.day_max, self.level
            ),
            format!(
                "paid       {} {}, of {} (class {})",
                self.paid,
                if self.class == 1 { "so far" } else { "this year" },
                self.pay_max,
                self.class
            ),
            self.cards.text(paint),
        ]
        .join("\n")
    }
}

impl CardsView {
    fn new(cards: &Cards, currency: Currency, context: &CliContext<'_>) -> Self {
        Self {
            cards: cards.bound.iter().map(|card| CardView::new(card, currency, context)).collect(),
            card_verification: cards.verification.as_ref().map(|pending| VerificationView {
                card: pending.card.to_string(),
                last_four: pending.last_four.clone(),
                expire_time: time(pending.expires_at),
                attempts_left: pending.attempts_left,
            }),
        }
    }
}

impl Show for CardsView {
    fn text(&self, paint: Paint) -> String {
        let mut lines = Vec::new();
        if let Some(pending) = &self.card_verification {
            let VerificationView { card, last_four, expire_time, .. } = pending;
            lines.push(format!("{card}  ·{last_four} waits for its code until {expire_time}"));
        } else if self.cards.is_empty() {
            lines.push("cards      none".to_owned());
        }
        for card in &self.cards {
            let CardView { card: id, bank, brand, last_four, label, .. } = card;
            let verified = if card.is_verified { ", holder verified" } else { "" };
            let whose = if card.is_others { ", another person's" } else { "" };
            lines.push(format!(
                "{id}  {brand} ·{last_four} of {bank}{whose}{verified}  {}",
                paint.bold(&app::output::one_line(label))
            ));
            if card.remind_days > 0 {
                lines.push(format!("  reminder {} days before its bill is due", card.remind_days));
            }
            if !card.reminder_names.is_empty() {
                lines.push(format!("  reminders shared with {}", card.reminder_names.join(", ")));
            }
            let from = card.plan_from.as_deref().unwrap_or("the balance");
            for EntryView { due_time, amount, state } in &card.plan {
                lines.push(format!("  plan: {amount} from {from} at {due_time}, {state}"));
            }
            if let Some(autopay) = &card.autopay {
                let AutopayView { day, at, part, amount, or_card, next_time, last_end } = autopay;
                let part = amount.as_ref().map_or_else(|| (*part).to_owned(), ToString::to_string);
                let last = last_end.map(|end| format!(", last: {end}")).unwrap_or_default();
                let or = or_card.as_ref().map(|card| format!(" or by {card}")).unwrap_or_default();
                let what = if part == "nothing" {
                    "reminder only".to_owned()
                } else {
                    format!("autopay: {part}{or}")
                };
                lines.push(format!("  {what}, on day {day} at {at}; next {next_time}{last}"));
            }
        }
        lines.join("\n")
    }
}

#[derive(Debug, Serialize)]
pub(super) struct BillView {
    card: String,
    amount: Amount,
    minimum: Amount,
    due_date: String,
    /// The date on which the bank would credit a repayment made now.
    value_date: String,
    fetch_time: String,
}

impl BillView {
    pub(super) fn new(card: CardId, bill: &CardBill) -> Self {
        Self {
            card: card.to_string(),
            amount: Amount::new(bill.full, bill.currency),
            minimum: Amount::new(bill.minimum, bill.currency),
            due_date: bill.due_date.clone(),
            value_date: bill.value_date.clone(),
            fetch_time: time(bill.fetched_at),
        }
    }
}

impl Show for BillView {
    fn text(&self, paint: Paint) -> String {
        [
            format!("card       {}", self.card),
            format!("owes       {}", paint.bold(&self.amount.to_string())),
            format!("minimum    {}", self.minimum),
            format!("due        {}", self.due_date),
            format!("counted    {}, if it is repaid now", self.value_date),
            format!("as of      {}", self.fetch_time),
        ]
        .join("\n")
    }
}
