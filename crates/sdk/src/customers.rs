//! Customer profiles and bound cards.

use ledger::{AccountId, Amount, Currency, Time};
use wire::convert::{CardId, account_id, account_name, card_name, named_card};
use wire::proto::v1;

use crate::call::Call;
use crate::cards::Cards;
use crate::client::Client;
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// A card to bind to an account. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct NewCard {
    pub(crate) message: v1::BindCardRequest,
}

impl NewCard {
    /// Binds the card with this bank and card number to `account`.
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

    /// Sets the customer's label for the card.
    #[must_use]
    pub fn with_label(mut self, label: impl Into<String>) -> Self {
        self.message.label = label.into();
        self
    }

    /// Marks the card as a third party's. Such cards have a lower limit per repayment.
    #[must_use]
    pub const fn of_somebody_else(mut self) -> Self {
        self.message.is_others = true;
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// A customer or card operation. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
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

/// A customer's identity verification (KYC) status, which limits payments from the balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The account's class, 1 to 3.
    pub class: u32,
    /// Whether the customer's name was verified against an identity register. Required for classes 2 and 3.
    pub is_name_checked: bool,
    /// Whether the customer passed face verification. Required for class 3.
    pub is_face_checked: bool,
}

/// When autopay runs and how much it repays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// The day of the month, 1 to 31. Shorter months use their last day.
    pub day: u32,
    /// The hour of that day, 0 to 23.
    pub hour: u32,
    /// The minute of that hour, 0 to 59.
    pub minute: u32,
    /// How much of the bill to repay.
    pub part: Part,
    /// A fallback card, bound to the same account. It is debited if the account cannot pay.
    pub or_card: Option<CardId>,
}

/// How much of the bill autopay repays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The full amount due.
    Full,
    /// The minimum payment.
    Minimum,
    /// A fixed amount each month, regardless of the bill.
    Fixed(Amount),
    /// No payment. An event notifies the customer of the amount due.
    Nothing,
}

impl CustomerRequest {
    /// Changes a card's label.
    #[must_use]
    pub fn label((account, card): (AccountId, CardId), label: impl Into<String>) -> Self {
        let (name, label) = (card_name(account, card), label.into());
        Self::fresh(Wanted::Label(v1::LabelCardRequest { name, label, ..Default::default() }))
    }

    /// Unbinds a card and cancels its autopay.
    #[must_use]
    pub fn unbind((account, card): (AccountId, CardId)) -> Self {
        let name = card_name(account, card);
        Self::fresh(Wanted::Unbind(v1::UnbindCardRequest { name, ..Default::default() }))
    }

    /// Sets up autopay for a card.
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
            password: String::new(),
            replace: false,
        }))
    }

    /// Cancels a card's autopay.
    #[must_use]
    pub fn stop_autopay((account, card): (AccountId, CardId)) -> Self {
        let name = card_name(account, card);
        Self::fresh(Wanted::Stop(v1::StopAutopayRequest { name, ..Default::default() }))
    }

    /// Sets a reminder 1 to 25 days before a card's bill is due. 0 removes the reminder.
    #[must_use]
    pub fn remind((account, card): (AccountId, CardId), remind_days: u32) -> Self {
        let name = card_name(account, card);
        let message = v1::SetCardReminderRequest { name, remind_days, ..Default::default() };
        Self::fresh(Wanted::Remind(message))
    }

    /// Sets the customer's level, 1 to 5, which determines the daily repayment limit.
    #[must_use]
    pub fn level(account: AccountId, level: u32) -> Self {
        let account = account_name(account);
        let message = v1::SetCustomerLevelRequest { account, level, ..Default::default() };
        Self::fresh(Wanted::Level(message))
    }

    /// Sets the customer's identity verification status.
    #[must_use]
    pub fn identity(account: AccountId, identity: Identity) -> Self {
        Self::identity_of(account, identity, "")
    }

    /// Like [`Self::identity`], and permanently pools the limits and the fee-free quota across the owner's accounts.
    /// `owner` must be the value that the account was opened with.
    #[must_use]
    pub fn identity_of(account: AccountId, identity: Identity, owner: impl Into<String>) -> Self {
        Self::identity_born(account, identity, owner, "")
    }

    /// Like [`Self::identity_of`], and records the verified date of birth (`YYYY-MM-DD`). An empty owner or date stays unchanged.
    #[must_use]
    pub fn identity_born(
        account: AccountId,
        identity: Identity,
        owner: impl Into<String>,
        birth_date: &str,
    ) -> Self {
        let Identity { class, is_name_checked, is_face_checked } = identity;
        Self::fresh(Wanted::Identity(v1::SetCustomerIdentityRequest {
            idempotency_key: String::new(),
            account: account_name(account),
            class,
            is_name_checked,
            is_face_checked,
            owner: owner.into(),
            birth_date: birth_date.to_owned(),
            replace: false,
        }))
    }

    /// Sets the customer's own daily limit on payments, repayments and withdrawals. With `None`, the level's limit
    /// applies.
    #[must_use]
    pub fn limit(account: AccountId, day_max: Option<Amount>) -> Self {
        let (account, day_max_minor) = (account_name(account), day_max.map(units));
        let message = v1::SetCustomerLimitRequest { account, day_max_minor, ..Default::default() };
        Self::fresh(Wanted::Limit(message))
    }

    /// Tops up an account from a bound card. Track the result with [`Posted::repayment`].
    #[must_use]
    pub fn top_up((account, card): (AccountId, CardId), amount: Money) -> Self {
        let (card, amount) = (card_name(account, card), Some(amount.into()));
        let message = v1::CreateTopUpRequest { card, amount, ..Default::default() };
        Self::fresh(Wanted::TopUp(message))
    }

    /// Withdraws to a bound card. Track the result with [`Posted::repayment`].
    #[must_use]
    pub fn withdraw((account, card): (AccountId, CardId), amount: Money) -> Self {
        let (card, amount) = (card_name(account, card), Some(amount.into()));
        let message = v1::CreateWithdrawalRequest { card, amount, ..Default::default() };
        Self::fresh(Wanted::Withdraw(message))
    }

    /// With `true`, a top-up succeeds as soon as the bank is asked, and not once it has paid.
    #[must_use]
    pub const fn no_wait(mut self, no_wait: bool) -> Self {
        if let Wanted::TopUp(message) = &mut self.wanted {
            message.no_wait = no_wait;
        }
        self
    }

    /// With `true`, an autopay or an identity drops the settings and checks that it leaves out. Otherwise that is refused.
    #[must_use]
    pub const fn replace(mut self, replaces: bool) -> Self {
        if let Wanted::Autopay(v1::SetAutopayRequest { replace, .. })
        | Wanted::Identity(v1::SetCustomerIdentityRequest { replace, .. }) = &mut self.wanted
        {
            *replace = replaces;
        }
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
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
        Self { wanted }.with_key(crate::key::invented_key())
    }
}

/// The result of a monthly autopay run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AutopayEnd {
    /// A repayment was created. Read the repayment for its result.
    Repaid,
    /// Nothing was due.
    NothingOwed,
    /// No funding source could pay during the retry period, or the bank did not respond.
    Missed,
    /// The customer was notified of the amount due.
    Told,
}

/// A card's autopay settings and status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Autopay {
    /// When autopay runs and how much it repays.
    pub schedule: Schedule,
    /// The next run or retry, in log time.
    pub next: Time,
    /// The result and time of the last run.
    pub last: Option<(AutopayEnd, Time)>,
}

/// A bound card.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    /// The card's id within its account.
    pub id: CardId,
    /// The issuing bank.
    pub bank: String,
    /// The card network: `unionpay`, `visa`, `mastercard`, `amex`, `jcb` or `other`.
    pub brand: String,
    /// The last four digits of its number.
    pub last_four: String,
    /// A keyed hash of the card number, the same across a tenant's accounts. Empty if the card was bound in a cluster
    /// without `[passwords]`.
    pub fingerprint: String,
    /// The customer's label for the card, at most 64 bytes.
    pub label: String,
    /// Whether the card belongs to a third party. Such cards have a lower limit per repayment.
    pub is_others: bool,
    /// Its autopay.
    pub autopay: Option<Autopay>,
    /// Days before the due date that the reminder is sent. 0 if there is no reminder.
    pub remind_days: u32,
}

/// The customer profile of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Customer {
    /// The account.
    pub account: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The customer's level, 1 to 5.
    pub level: u32,
    /// The daily limit on repayments and withdrawals, in minor units.
    pub day_max: i64,
    /// The part of `day_max` used today by this account, in minor units.
    pub repaid_today: i64,
    /// The identity verification status.
    pub identity: Identity,
    /// The limit on payments from the balance, in minor units: lifetime for class 1, otherwise for this year.
    pub pay_max: i64,
    /// The part of `pay_max` used by this account, in minor units.
    pub paid: i64,
    /// The bound cards, oldest first.
    pub cards: Vec<Card>,
    /// The log position that this response reflects.
    pub position: Position,
}

/// A credit card bill, as reported by the bank.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CardBill {
    /// The currency.
    pub currency: Currency,
    /// The full amount due, in minor units.
    pub full: i64,
    /// The minimum payment, in minor units.
    pub minimum: i64,
    /// The due date, such as `2026-12-31`.
    pub due_date: String,
    /// When the bill was fetched from the bank.
    pub fetched_at: Time,
    /// The date on which the bank would credit a repayment made now, such as `2026-12-31`. If it is after `due_date`,
    /// the repayment is late.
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
    pub(crate) fn read(card: &v1::Card) -> Option<Self> {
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
    /// Binds a card. Retries like [`Client::send`]. The card is in [`Posted::card`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same card again.
    pub async fn bind_card(&self, new: &NewCard) -> Result<Posted, Error> {
        self.write(Call::of(&new.message)).await
    }

    /// Sends a customer or card operation. Retries like [`Client::send`].
    ///
    /// # Errors
    /// As [`Self::bind_card`].
    pub async fn change_customer(&self, request: &CustomerRequest) -> Result<Posted, Error> {
        let call = match &request.wanted {
            Wanted::TopUp(message) => Call::of(message),
            Wanted::Withdraw(message) => Call::of(message),
            Wanted::Label(message) => Call::of(message),
            Wanted::Unbind(message) => Call::of(message),
            Wanted::Autopay(message) => Call::of(&v1::SetAutopayRequest {
                password: self.password.reveal(),
                ..message.clone()
            }),
            Wanted::Remind(message) => Call::of(message),
            Wanted::Stop(message) => Call::of(message),
            Wanted::Level(message) => Call::of(message),
            Wanted::Limit(message) => Call::of(message),
            Wanted::Identity(message) => Call::of(message),
        };
        self.write(call).await
    }

    /// Reads a customer.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, or another [`Error`] if the call
    /// fails.
    pub async fn customer(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Customer, Error> {
        self.customer_cards(account, freshness).await.map(|(customer, _)| customer)
    }

    /// Reads a customer, and the cards' verification states, plans and shared reminders.
    ///
    /// # Errors
    /// As [`Self::customer`].
    pub async fn customer_cards(
        &self,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<(Customer, Cards), Error> {
        let (account, stale_ok) = (account_name(account), freshness.stale_ok());
        let request = v1::GetCustomerRequest { account, stale_ok };
        let answer = self.read(request).await?;
        let cards = Cards::read(&answer.cards, answer.card_verification.as_ref());
        Customer::read(&answer).zip(cards).ok_or(Error::Unreadable("customer"))
    }

    /// Fetches a card's current bill from its bank.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `CARD_NOT_FOUND` if the account has no such card, or another [`Error`] if the call
    /// fails.
    pub async fn card_bill(&self, (account, card): (AccountId, CardId)) -> Result<CardBill, Error> {
        let request = v1::GetCardBillRequest { name: card_name(account, card) };
        let answer = self.read(request).await?;
        CardBill::read(&answer).ok_or(Error::Unreadable("bill"))
    }
}
