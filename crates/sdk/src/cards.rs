//! Holder verification, repayment plans and shared reminders.

use ledger::{AccountId, TenantId, Time};
use wire::convert::{CardId, account_id, account_name, card_name, named_card, timestamp};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::customers::{Card, NewCard};
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::views::money;

/// An operation on a card. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct CardRequest(Message);

#[derive(Clone, Debug, PartialEq)]
enum Message {
    Verify(v1::VerifyCardRequest),
    Confirm(v1::ConfirmCardRequest),
    Plan(v1::SetRepaymentPlanRequest),
    Cancel(v1::CancelRepaymentPlanRequest),
    Share(v1::ShareCardReminderRequest),
}

impl CardRequest {
    /// Asks the bank to check the holder's name and send a one-time code. The card is in
    /// [`Posted::card`].
    #[must_use]
    pub fn verify(card: NewCard, holder_name: impl Into<String>) -> Self {
        let v1::BindCardRequest { idempotency_key, account, bank, number, label, is_others } =
            card.message;
        let holder_name = holder_name.into();
        Self(Message::Verify(v1::VerifyCardRequest {
            idempotency_key,
            account,
            bank,
            number,
            holder_name,
            label,
            is_others,
        }))
    }

    /// Binds the card with the code that its bank sent. Build a new request for each code.
    #[must_use]
    pub fn confirm((account, card): (AccountId, CardId), code: impl Into<String>) -> Self {
        let (idempotency_key, name) = (crate::new_key(), card_name(account, card));
        Self(Message::Confirm(v1::ConfirmCardRequest { idempotency_key, name, code: code.into() }))
    }

    /// Replaces a card's plan with 1 to 12 dated repayments, paid by the card `from` or else from the balance.
    #[must_use]
    pub fn plan(
        (account, card): (AccountId, CardId),
        entries: impl IntoIterator<Item = (Time, Money)>,
        from: Option<CardId>,
    ) -> Self {
        let entries = entries.into_iter().map(|(at, amount)| v1::NewPlanEntry {
            due_time: Some(timestamp(at)),
            amount: Some(amount.into()),
        });
        Self(Message::Plan(v1::SetRepaymentPlanRequest {
            idempotency_key: crate::new_key(),
            name: card_name(account, card),
            entries: entries.collect(),
            from_card: from.map(|from| card_name(account, from)).unwrap_or_default(),
            password: String::new(),
            replace: false,
        }))
    }

    /// Removes a card's plan.
    #[must_use]
    pub fn cancel_plan((account, card): (AccountId, CardId)) -> Self {
        let (idempotency_key, name) = (crate::new_key(), card_name(account, card));
        Self(Message::Cancel(v1::CancelRepaymentPlanRequest { idempotency_key, name }))
    }

    /// Replaces the accounts that get a copy of a card's reminders: up to four, or none.
    #[must_use]
    pub fn share_reminder(
        (account, card): (AccountId, CardId),
        accounts: impl IntoIterator<Item = AccountId>,
    ) -> Self {
        let (idempotency_key, name) = (crate::new_key(), card_name(account, card));
        let accounts = accounts.into_iter().map(account_name).collect();
        Self(Message::Share(v1::ShareCardReminderRequest { idempotency_key, name, accounts }))
    }

    /// With `true`, a plan drops the scheduled dates and the funding card that it leaves out. Otherwise that is refused.
    #[must_use]
    pub const fn replace(mut self, replaces: bool) -> Self {
        if let Message::Plan(message) = &mut self.0 {
            message.replace = replaces;
        }
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let own = match &mut self.0 {
            Message::Verify(message) => &mut message.idempotency_key,
            Message::Confirm(message) => &mut message.idempotency_key,
            Message::Plan(message) => &mut message.idempotency_key,
            Message::Cancel(message) => &mut message.idempotency_key,
            Message::Share(message) => &mut message.idempotency_key,
        };
        *own = key.into();
        self
    }
}

/// An account's cards.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cards {
    /// The bound cards, oldest first.
    pub bound: Vec<CardDetails>,
    /// The card that waits for its one-time code.
    pub verification: Option<CardVerification>,
}

/// A bound card, with its verification state, plan and shared reminder.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CardDetails {
    /// The card.
    pub card: Card,
    /// Whether its bank verified the holder.
    pub is_verified: bool,
    /// Its planned repayments, earliest first. Empty if it has no plan.
    pub plan: Vec<PlanEntry>,
    /// The card that pays the plan. `None` if the balance does.
    pub plan_from: Option<CardId>,
    /// The accounts that get a copy of its reminders.
    pub reminder_accounts: Vec<AccountId>,
}

/// One repayment of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlanEntry {
    /// When it is first attempted.
    pub at: Time,
    /// The amount, without any fee.
    pub amount: Money,
    /// The current state.
    pub state: PlanEntryState,
}

/// The state of a plan's entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PlanEntryState {
    /// It is next attempted at this time.
    Scheduled(Time),
    /// Its repayment waits for a bank.
    UnderWay,
    /// The card was repaid.
    Repaid,
    /// Every attempt was rejected.
    Missed,
    /// A bank declined its repayment.
    Declined,
    /// A state that this release of the SDK does not know.
    Unknown,
}

impl PlanEntryState {
    /// Its name in the HTTP API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Scheduled(_) => "scheduled",
            Self::UnderWay => "under_way",
            Self::Repaid => "repaid",
            Self::Missed => "missed",
            Self::Declined => "declined",
            Self::Unknown => "unknown",
        }
    }
}

/// A card that waits for its one-time code.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CardVerification {
    /// The card's id within its account.
    pub card: CardId,
    /// The last four digits of its number.
    pub last_four: String,
    /// The customer's label for the card.
    pub label: String,
    /// When the code expires.
    pub expires_at: Time,
    /// How many more codes may be tried.
    pub attempts_left: u32,
}

fn card_id(name: &str) -> Option<CardId> {
    named_card("name", name, TenantId(0)).ok().map(|(_, card)| card)
}

impl Cards {
    pub(crate) fn read(bound: &[v1::Card], pending: Option<&v1::CardVerification>) -> Option<Self> {
        let verification = match pending {
            None => None,
            Some(pending) => Some(CardVerification {
                card: card_id(&pending.card)?,
                last_four: pending.last_four.clone(),
                label: pending.label.clone(),
                expires_at: time(pending.expire_time.as_ref())?,
                attempts_left: pending.attempts_left,
            }),
        };
        Some(Self {
            bound: bound.iter().map(CardDetails::read).collect::<Option<_>>()?,
            verification,
        })
    }
}

impl CardDetails {
    fn read(card: &v1::Card) -> Option<Self> {
        let entries = card.plan.iter().flat_map(|plan| &plan.entries);
        let accounts = card.reminder_accounts.iter().map(|name| account_id("account", name).ok());
        Some(Self {
            card: Card::read(card)?,
            is_verified: card.is_verified,
            plan: entries.map(PlanEntry::read).collect::<Option<_>>()?,
            plan_from: card.plan.as_ref().and_then(|plan| card_id(&plan.from_card)),
            reminder_accounts: accounts.collect::<Option<_>>()?,
        })
    }
}

impl PlanEntry {
    fn read(entry: &v1::PlanEntry) -> Option<Self> {
        let state = match entry.state() {
            v1::PlanEntryState::Unspecified => PlanEntryState::Unknown,
            v1::PlanEntryState::Scheduled => {
                PlanEntryState::Scheduled(time(entry.next_time.as_ref())?)
            }
            v1::PlanEntryState::UnderWay => PlanEntryState::UnderWay,
            v1::PlanEntryState::Repaid => PlanEntryState::Repaid,
            v1::PlanEntryState::Missed => PlanEntryState::Missed,
            v1::PlanEntryState::Declined => PlanEntryState::Declined,
        };
        let (minor, currency) = money(entry.amount.as_ref())?;
        let amount = Money::minor(u64::try_from(minor).ok()?, currency).ok()?;
        Some(Self { at: time(entry.due_time.as_ref())?, amount, state })
    }
}

impl Client {
    /// Sends an operation on a card. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn change_card(&self, request: &CardRequest) -> Result<Posted, Error> {
        let call = match &request.0 {
            Message::Verify(message) => Call::of(message),
            Message::Confirm(message) => Call::of(message),
            Message::Plan(message) => Call::of(&v1::SetRepaymentPlanRequest {
                password: self.password.reveal(),
                ..message.clone()
            }),
            Message::Cancel(message) => Call::of(message),
            Message::Share(message) => Call::of(message),
        };
        self.write(call).await
    }
}
