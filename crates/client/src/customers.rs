//! Customers and their cards, as customers see them.

use std::fmt;

use ledger::{AccountId, Amount, Currency, Time};
use wire::convert::{CardId, account_id, account_name, card_name, named_card};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// A card that is to be bound to an account. Like a [`crate::Request`] it carries its key: however often it is sent, it is bound once.
#[derive(Clone, PartialEq)]
pub struct NewCard {
    message: v1::BindCardRequest,
}

/// Its number is shown to nobody.
impl fmt::Debug for NewCard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewCard").field("account", &self.message.account).finish_non_exhaustive()
    }
}

impl NewCard {
    /// A card of a bank, by its number, for an account.
    #[must_use]
    pub fn new(account: AccountId, bank: impl Into<String>, number: impl Into<String>) -> Self {
        let message = v1::BindCardRequest {
            idempotency_key: crate::new_key(),
            account: account_name(account),
            bank: bank.into(),
            number: number.into(),
            ..Default::default()
        };
        Self { message }
    }

    /// The same, which its customer calls something.
    #[must_use]
    pub fn with_label(mut self, label: impl Into<String>) -> Self {
        self.message.label = label.into();
        self
    }

    /// The same, which is somebody else's: then less may be repaid at once.
    #[must_use]
    pub const fn of_somebody_else(mut self) -> Self {
        self.message.is_others = true;
        self
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// Something that is to be changed about a customer. It carries its key, too.
#[derive(Clone, Debug, PartialEq)]
pub struct CustomerRequest {
    wanted: Wanted,
}

#[derive(Clone, Debug, PartialEq)]
enum Wanted {
    Label(v1::LabelCardRequest),
    Unbind(v1::UnbindCardRequest),
    Autopay(v1::SetAutopayRequest),
    Stop(v1::StopAutopayRequest),
    Remind(v1::SetCardReminderRequest),
    Level(v1::SetCustomerLevelRequest),
    Limit(v1::SetCustomerLimitRequest),
    Identity(v1::SetCustomerIdentityRequest),
    TopUp(v1::CreateTopUpRequest),
    Withdraw(v1::CreateWithdrawalRequest),
}

/// Who a customer is known to be: that decides what he may pay out of his account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The account's class, 1 to 3.
    pub class: u32,
    /// Whether his name was compared with a register of identities: from the second class on it must be.
    pub is_name_checked: bool,
    /// Whether his face was: for the third class it must be.
    pub is_face_checked: bool,
}

/// When a card is repaid by itself, and how much of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// The day of the month, 1 to 31: the last one, where a month is shorter. Days are China's.
    pub day: u32,
    /// The hour of that day, 0 to 23.
    pub hour: u32,
    /// The minute of that hour, 0 to 59.
    pub minute: u32,
    /// How much.
    pub part: Part,
    /// Another of the account's cards, which pays where the account cannot.
    pub or_card: Option<CardId>,
}

/// How much of a card's bill is repaid by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// All of it.
    Full,
    /// The least that the bank asks for.
    Minimum,
    /// So much each month, whatever the bill says.
    Fixed(Amount),
    /// Nothing: its customer is told what is owed, by an event.
    Nothing,
}

impl CustomerRequest {
    /// A card is called something else.
    #[must_use]
    pub fn label((account, card): (AccountId, CardId), label: impl Into<String>) -> Self {
        let (name, label) = (card_name(account, card), label.into());
        Self::fresh(Wanted::Label(v1::LabelCardRequest { name, label, ..Default::default() }))
    }

    /// A card is forgotten.
    #[must_use]
    pub fn unbind((account, card): (AccountId, CardId)) -> Self {
        let name = card_name(account, card);
        Self::fresh(Wanted::Unbind(v1::UnbindCardRequest { name, ..Default::default() }))
    }

    /// A card is repaid by itself from now on.
    #[must_use]
    pub fn autopay((account, card): (AccountId, CardId), schedule: Schedule) -> Self {
        let Schedule { day, hour, minute, part, or_card } = schedule;
        let (part, units_minor) = match part {
            Part::Full => (v1::AutopayPart::Full, 0),
            Part::Minimum => (v1::AutopayPart::Minimum, 0),
            Part::Fixed(amount) => (v1::AutopayPart::Fixed, units(amount)),
            Part::Nothing => (v1::AutopayPart::Nothing, 0),
        };
        Self::fresh(Wanted::Autopay(v1::SetAutopayRequest {
            idempotency_key: String::new(),
            name: card_name(account, card),
            day,
            hour,
            minute,
            part: part.into(),
            units_minor,
            or_card: or_card.map(|card| card_name(account, card)).unwrap_or_default(),
        }))
    }

    /// A card is no longer repaid by itself.
    #[must_use]
    pub fn stop_autopay((account, card): (AccountId, CardId)) -> Self {
        let name = card_name(account, card);
        Self::fresh(Wanted::Stop(v1::StopAutopayRequest { name, ..Default::default() }))
    }

    /// A customer is reminded 1 to 25 days before a card's bill is due; no longer, when 0.
    #[must_use]
    pub fn remind((account, card): (AccountId, CardId), remind_days: u32) -> Self {
        let name = card_name(account, card);
        let message = v1::SetCardReminderRequest { name, remind_days, ..Default::default() };
        Self::fresh(Wanted::Remind(message))
    }

    /// A customer is trusted so far, from 1 to 5.
    #[must_use]
    pub fn level(account: AccountId, level: u32) -> Self {
        let account = account_name(account);
        let message = v1::SetCustomerLevelRequest { account, level, ..Default::default() };
        Self::fresh(Wanted::Level(message))
    }

    /// A customer is known to be this from now on.
    #[must_use]
    pub fn identity(account: AccountId, identity: Identity) -> Self {
        Self::identity_of(account, identity, "")
    }

    /// The same of the owner that the account was opened with: from then on all his accounts use up his limits and his free quota together.
    #[must_use]
    pub fn identity_of(account: AccountId, identity: Identity, owner: impl Into<String>) -> Self {
        let Identity { class, is_name_checked, is_face_checked } = identity;
        Self::fresh(Wanted::Identity(v1::SetCustomerIdentityRequest {
            idempotency_key: String::new(),
            account: account_name(account),
            class,
            is_name_checked,
            is_face_checked,
            owner: owner.into(),
        }))
    }

    /// A customer lets himself pay and repay so much in a day at the most; what his level allows, when absent.
    #[must_use]
    pub fn limit(account: AccountId, day_max: Option<Amount>) -> Self {
        let (account, day_max_minor) = (account_name(account), day_max.map(units));
        let message = v1::SetCustomerLimitRequest { account, day_max_minor, ..Default::default() };
        Self::fresh(Wanted::Limit(message))
    }

    /// Money comes from a card into its account. The answer names the repayment that it is.
    #[must_use]
    pub fn top_up((account, card): (AccountId, CardId), amount: Money) -> Self {
        let (card, amount) = (card_name(account, card), Some(amount.into()));
        let message = v1::CreateTopUpRequest { card, amount, ..Default::default() };
        Self::fresh(Wanted::TopUp(message))
    }

    /// Money goes from an account to one of its cards. The answer names the repayment that it is.
    #[must_use]
    pub fn withdraw((account, card): (AccountId, CardId), amount: Money) -> Self {
        let (card, amount) = (card_name(account, card), Some(amount.into()));
        let message = v1::CreateWithdrawalRequest { card, amount, ..Default::default() };
        Self::fresh(Wanted::Withdraw(message))
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let own = match &mut self.wanted {
            Wanted::Label(message) => &mut message.idempotency_key,
            Wanted::Unbind(message) => &mut message.idempotency_key,
            Wanted::Autopay(message) => &mut message.idempotency_key,
            Wanted::Remind(message) => &mut message.idempotency_key,
            Wanted::Stop(message) => &mut message.idempotency_key,
            Wanted::Level(message) => &mut message.idempotency_key,
            Wanted::Limit(message) => &mut message.idempotency_key,
            Wanted::Identity(message) => &mut message.idempotency_key,
            Wanted::TopUp(message) => &mut message.idempotency_key,
            Wanted::Withdraw(message) => &mut message.idempotency_key,
        };
        *own = key.into();
        self
    }

    fn fresh(wanted: Wanted) -> Self {
        Self { wanted }.with_key(crate::new_key())
    }
}

/// How a month's autopay ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AutopayEnd {
    /// The repayment was made; what became of it, it says itself.
    Repaid,
    /// The bill asked for nothing.
    NothingOwed,
    /// Nobody could pay for hours, or the bank said nothing.
    Missed,
    /// Its customer was told what is owed.
    Told,
}

/// A card that is repaid by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Autopay {
    /// When, and how much.
    pub schedule: Schedule,
    /// When it is next done, or tried again, in log time.
    pub next: Time,
    /// How the last one ended, and when.
    pub last: Option<(AutopayEnd, Time)>,
}

/// A card that somebody has bound.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    /// Its name, on its account.
    pub id: CardId,
    /// Its bank.
    pub bank: String,
    /// Whose network it belongs to.
    pub brand: String,
    /// The last four digits of its number.
    pub last_four: String,
    /// A keyed hash of its number: the same on every account of a tenant. Empty where the cluster had no secret for it.
    pub fingerprint: String,
    /// What its customer calls it.
    pub label: String,
    /// Whether it is somebody else's.
    pub is_others: bool,
    /// Its autopay.
    pub autopay: Option<Autopay>,
    /// How many days before its bill is due the customer is reminded; 0 when he is not.
    pub remind_days: u32,
}

/// What is known of whoever owns an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Customer {
    /// His account.
    pub account: AccountId,
    /// Its currency.
    pub currency: Currency,
    /// How far he is trusted, from 1 to 5.
    pub level: u32,
    /// What he may repay in a day at the most, in minor units.
    pub day_max: i64,
    /// What today's repayments have taken of it, in minor units.
    pub repaid_today: i64,
    /// Who he is known to be.
    pub identity: Identity,
    /// What he may pay out of his account in this year, and of the first class ever, in minor units.
    pub pay_max: i64,
    /// What he has paid of it, in minor units.
    pub paid: i64,
    /// His cards, the first bound first.
    pub cards: Vec<Card>,
    /// Up to where this answer is true.
    pub position: Position,
}

/// What a card's bank wants to be repaid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CardBill {
    /// In what.
    pub currency: Currency,
    /// All of it, in minor units.
    pub full: i64,
    /// The least that it asks for, in minor units.
    pub minimum: i64,
    /// Until when, as `2026-12-31`.
    pub due_date: String,
    /// When the bank has said so.
    pub fetched_at: Time,
    /// The day on which the bank counts what is repaid now, as `2026-12-31`: after `due_date` that is too late.
    pub value_date: String,
}

impl Autopay {
    fn read(autopay: &v1::Autopay) -> Option<Self> {
        let part = match autopay.part() {
            v1::AutopayPart::Unspecified => return None,
            v1::AutopayPart::Full => Part::Full,
            v1::AutopayPart::Minimum => Part::Minimum,
            v1::AutopayPart::Nothing => Part::Nothing,
            v1::AutopayPart::Fixed => {
                let (minor, _) = money(autopay.amount.as_ref())?;
                Part::Fixed(Amount::from_minor(u64::try_from(minor).ok()?).ok()?)
            }
        };
        let end = match autopay.last_end() {
            v1::AutopayEnd::Unspecified => None,
            v1::AutopayEnd::Repaid => Some(AutopayEnd::Repaid),
            v1::AutopayEnd::NothingOwed => Some(AutopayEnd::NothingOwed),
            v1::AutopayEnd::Missed => Some(AutopayEnd::Missed),
            v1::AutopayEnd::Told => Some(AutopayEnd::Told),
        };
        let v1::Autopay { day, hour, minute, .. } = *autopay;
        let or_card = match autopay.or_card.as_str() {
            "" => None,
            name => Some(named_card("or_card", name, ledger::TenantId(0)).ok()?.1),
        };
        Some(Self {
            schedule: Schedule { day, hour, minute, part, or_card },
            next: time(autopay.next_time.as_ref())?,
            last: end.zip(time(autopay.last_time.as_ref())),
        })
    }
}

impl Card {
    fn read(card: &v1::Card) -> Option<Self> {
        let (_, id) = named_card("name", &card.name, ledger::TenantId(0)).ok()?;
        let autopay = match &card.autopay {
            Some(autopay) => Some(Autopay::read(autopay)?),
            None => None,
        };
        let v1::Card { bank, brand, last_four, fingerprint, label, is_others, remind_days, .. } =
            card.clone();
        Some(Self {
            id,
            bank,
            brand,
            last_four,
            fingerprint,
            label,
            is_others,
            autopay,
            remind_days,
        })
    }
}

impl Customer {
    /// Reads an answer; `None` when it makes no sense.
    fn read(customer: &v1::Customer) -> Option<Self> {
        let (day_max, currency) = money(customer.day_max.as_ref())?;
        let minor = |sum: &Option<v1::Money>| money(sum.as_ref()).map(|(minor, _)| minor);
        let v1::Customer { class, is_name_checked, is_face_checked, .. } = *customer;
        Some(Self {
            account: account_id("account", &customer.account).ok()?,
            currency,
            level: customer.level,
            day_max,
            repaid_today: minor(&customer.repaid_today)?,
            identity: Identity { class, is_name_checked, is_face_checked },
            pay_max: minor(&customer.pay_max)?,
            paid: minor(&customer.paid)?,
            cards: customer.cards.iter().map(Card::read).collect::<Option<_>>()?,
            position: Position::read(customer.position.as_ref())?,
        })
    }
}

impl CardBill {
    fn read(bill: &v1::CardBill) -> Option<Self> {
        let (full, currency) = money(bill.amount.as_ref())?;
        let (minimum, _) = money(bill.minimum.as_ref())?;
        let (due_date, fetched_at) = (bill.due_date.clone(), time(bill.fetch_time.as_ref())?);
        let value_date = bill.value_date.clone();
        Some(Self { currency, full, minimum, due_date, fetched_at, value_date })
    }
}

impl Client {
    /// Binds a card, and tries again while that makes sense, until the outcome is known or time is up. The answer names it.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same card again.
    pub async fn bind_card(&self, new: &NewCard) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, message) = (self.customers_door(), new.message.clone());
            async move { door.bind_card(timed(message, left)).await }
        })
        .await
    }

    /// Changes something about a customer, in the same way.
    ///
    /// # Errors
    /// As [`Self::bind_card`].
    pub async fn change_customer(&self, request: &CustomerRequest) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, wanted) = (self.customers_door(), request.wanted.clone());
            let mut repayments = self.repayments_door();
            async move {
                match wanted {
                    Wanted::TopUp(message) => repayments.create_top_up(timed(message, left)).await,
                    Wanted::Withdraw(message) => {
                        repayments.create_withdrawal(timed(message, left)).await
                    }
                    Wanted::Label(message) => door.label_card(timed(message, left)).await,
                    Wanted::Unbind(message) => door.unbind_card(timed(message, left)).await,
                    Wanted::Autopay(message) => door.set_autopay(timed(message, left)).await,
                    Wanted::Remind(message) => door.set_card_reminder(timed(message, left)).await,
                    Wanted::Stop(message) => door.stop_autopay(timed(message, left)).await,
                    Wanted::Level(message) => door.set_customer_level(timed(message, left)).await,
                    Wanted::Limit(message) => door.set_customer_limit(timed(message, left)).await,
                    Wanted::Identity(message) => {
                        door.set_customer_identity(timed(message, left)).await
                    }
                }
            }
        })
        .await
    }

    /// Reads a customer.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, and why there is no answer.
    pub async fn customer(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Customer, Error> {
        let (account, stale_ok) = (account_name(account), freshness.stale_ok());
        let request = v1::GetCustomerRequest { account, stale_ok };
        let answer = self
            .read(request, |client, request| async move {
                client.customers_door().get_customer(request).await
            })
            .await?;
        Customer::read(&answer).ok_or(Error::Unreadable("customer"))
    }

    /// Asks a card's bank what it wants to be repaid.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `CARD_NOT_FOUND` when the account has no such card, and why there is no answer.
    pub async fn card_bill(&self, (account, card): (AccountId, CardId)) -> Result<CardBill, Error> {
        let request = v1::GetCardBillRequest { name: card_name(account, card) };
        let answer = self
            .read(request, |client, request| async move {
                client.customers_door().get_card_bill(request).await
            })
            .await?;
        CardBill::read(&answer).ok_or(Error::Unreadable("bill"))
    }
}
