//! Customers and cards: converts API requests to ledger commands, and stored records to API
//! responses.

use std::fmt;

use ledger::{AccountId, Amount, Command, Currency, Directory, Key, Order, TenantId, Time};
use products::BusinessDate;
use products::customer::{
    Action, Autopay, Bill, Body, Card, CardFunding, CardId, Count, DAY_MAX, End, Identity,
    LABEL_BYTES_MAX, Part, REMIND_DAYS_MAX, Schedule, Terms,
};
use products::score::BirthDate;
use products::tables::{BankDays, Cards, Payments};
use sha2::{Digest, Sha256};

use super::answers::{Made, timestamp};
use super::cards;
use super::context::TenantContext;
use super::derive::{customer_of, derived_owner, owner_slot};
use super::envelopes::money;
use super::fields::Fields;
use super::invalid;
use super::names::{account_name, card_name, half, key};
use super::reads::named_account;
use super::refusal::Refusal;
use super::repayments::{Banks, KnownBank};
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

const NUMBER: &str =
    "missing or not a valid card number; use 12 to 19 digits, and check them for typos";

/// A card number on its way to the bank. It is never stored or logged, and [`fmt::Debug`] hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct CardNumber(String);

impl fmt::Debug for CardNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CardNumber(…)")
    }
}

impl CardNumber {
    /// Parses 12 to 19 digits, with optional spaces or hyphens. The number must pass the Luhn check,
    /// unless it is a UnionPay number of at least 16 digits: some of those have no check digit.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let number = Self(text.replace(['-', ' '], ""));
        let length = number.0.len();
        if !(12..=19).contains(&length) || !number.0.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let is_exempt = length >= 16 && number.brand() == "unionpay";
        (is_exempt || number.passes_luhn()).then_some(number)
    }

    /// Whether the last digit is the Luhn check digit (ISO/IEC 7812).
    #[must_use]
    pub fn passes_luhn(&self) -> bool {
        /// The digit sum of each digit's double.
        const DOUBLED: [u32; 10] = [0, 2, 4, 6, 8, 1, 3, 5, 7, 9];
        let digits = self.0.chars().rev().filter_map(|digit| digit.to_digit(10));
        let counted = digits.enumerate().filter_map(|(place, digit)| {
            let doubled = || DOUBLED.get(usize::try_from(digit).ok()?).copied();
            if place.is_multiple_of(2) { Some(digit) } else { doubled() }
        });
        counted.sum::<u32>().is_multiple_of(10)
    }

    /// The digits. Use them only for the bank call and the fingerprint.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }

    fn last_four(&self) -> u16 {
        let last = self.0.len().saturating_sub(4);
        self.0.get(last..).and_then(|digits| digits.parse().ok()).unwrap_or(0)
    }

    /// The card network, by the ISO/IEC 7812 prefix ranges that the networks publish.
    fn brand(&self) -> &'static str {
        let first = |digits: usize| {
            self.0.get(..digits).and_then(|digits| digits.parse::<u32>().ok()).unwrap_or(0)
        };
        match (first(2), first(4)) {
            (62 | 81, _) => "unionpay",
            (40..=49, _) => "visa",
            (51..=55, _) | (_, 2221..=2720) => "mastercard",
            (34 | 37, _) => "amex",
            (_, 3528..=3589) => "jcb",
            (_, _) => "other",
        }
    }
}

/// A card to bind, before its bank has issued a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCard {
    pub key: Key,
    pub tenant: TenantId,
    pub account: AccountId,
    pub bank: KnownBank,
    pub number: CardNumber,
    label: String,
    is_others: bool,
}

/// The two requests that bind a card, under the same key. `make` creates the customer record, which
/// may exist already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BoundCard {
    pub make: Intent,
    pub bind: Intent,
    /// For further requests about the card.
    pub call: cards::CardCall,
}

/// The error never contains the card number.
pub fn new_card<'a>(
    asked: &v1::BindCardRequest,
    context: impl Into<TenantContext<'a>>,
    banks: &Banks,
) -> Result<NewCard, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let account = fields.account("account", &asked.account);
    let bank = banks.named(&mut fields, "bank", &asked.bank);
    let number = CardNumber::read(&asked.number);
    if number.is_none() {
        fields.wrong("number", NUMBER);
    }
    let label = read_label(&mut fields, &asked.label);
    let read = account.zip(bank).zip(number.zip(label));
    let ((account, bank), (number, label)) = fields.done(read)?;
    let is_others = asked.is_others;
    Ok(NewCard { key, tenant, account, bank, number, label, is_others })
}

fn read_label(fields: &mut Fields<'_>, label: &str) -> Option<String> {
    let why = if label.len() > LABEL_BYTES_MAX {
        invalid::length(label, "at most 64")
    } else if label.chars().any(char::is_control) {
        invalid::text(label, "contains a control character", "printable text")
    } else if CardNumber::read(label).is_some() {
        "is a card number, which must not be stored; use a nickname".to_owned()
    } else {
        return Some(label.to_owned());
    };
    fields.wrong("label", why);
    None
}

impl NewCard {
    /// The card as the ledger stores it, given its bank's token.
    #[must_use]
    pub fn card(self, token: String, fingerprint: Option<u128>) -> Card {
        let Self { bank: KnownBank { number: bank, window_ms }, number, label, is_others, .. } =
            self;
        let id = card_id(bank, &token);
        let (brand, last_four) = (number.brand().to_owned(), number.last_four());
        Card { id, bank, token, window_ms, brand, last_four, fingerprint, is_others, label }
    }

    /// The requests that bind the card, given its bank's token. `currency` is the account's.
    #[must_use]
    pub fn bound(self, token: String, fingerprint: Option<u128>, currency: Currency) -> BoundCard {
        let Self { key, tenant, account, .. } = self;
        let card = self.card(token, fingerprint);
        let id = card.id;
        let (order, action) = (customer_of(tenant, account), Action::Bind(card).encode());
        let bind = intent(key, tenant, Command::Act { order, action });
        let make = customer_intent(key, tenant, account, currency);
        let call = cards::CardCall { key, tenant, account, card: id };
        BoundCard { make, call, bind: Intent { made: Some(Made::Card(account, id)), ..bind } }
    }
}

/// The request that creates an account's customer record.
#[must_use]
pub fn customer_intent(
    key: Key,
    tenant: TenantId,
    account: AccountId,
    currency: Currency,
) -> Intent {
    let (order, terms) = (customer_of(tenant, account), Terms { account }.encode());
    intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] })
}

/// The requests that create an account's customer record and set the owner that the account was
/// opened with.
#[must_use]
pub fn owner_intents(
    tenant: TenantId,
    account: AccountId,
    record: ledger::OwnerRecord,
) -> (Intent, Intent) {
    let order = customer_of(tenant, account);
    let key = Key::from_digest(order.to_u128().to_be_bytes());
    let action = Action::Own(products::customer::Owner(record.owner)).encode();
    let own = intent(key, tenant, Command::Act { order, action });
    (customer_intent(key, tenant, account, record.currency), own)
}

/// A card's id is derived from its bank's token, so binding a card twice gives one card.
fn card_id(bank: u16, token: &str) -> CardId {
    let hash = Sha256::new()
        .chain_update(b"paycore/card")
        .chain_update(bank.to_be_bytes())
        .chain_update(token)
        .finalize();
    let first = u128::from_be_bytes(half(hash.as_ref())) >> 64;
    CardId(u64::try_from(first).expect("half of it is left"))
}

/// Parses an action on a bound card, for the customer record that has it.
pub(super) fn ask_card<'a>(
    idempotency_key: &str,
    name: &str,
    context: impl Into<TenantContext<'a>>,
    read: impl FnOnce(&mut Fields<'a>, CardId) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let named = fields.card("name", name);
    // Validate the other fields even if the name is invalid, so that all errors are reported.
    let action = read(&mut fields, named.map_or(CardId(0), |(_, card)| card));
    let ((account, _), action) = fields.done(named.zip(action))?;
    let (order, action) = (customer_of(tenant, account), action.encode());
    let payer = Some(account);
    Ok(Intent { payer, ..intent(key, tenant, Command::Act { order, action }) })
}

impl ToIntent for v1::LabelCardRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |fields, card| {
            read_label(fields, &self.label).map(|label| Action::Label { card, label })
        })
    }
}

impl ToIntent for v1::UnbindCardRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |_, card| Some(Action::Unbind(card)))
    }
}

impl ToIntent for v1::StopAutopayRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |_, card| {
            Some(Action::Autopay(card, None))
        })
    }
}

impl ToIntent for v1::SetCardReminderRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |fields, card| {
            let days = u8::try_from(self.remind_days).ok().filter(|days| *days <= REMIND_DAYS_MAX);
            if days.is_none() {
                fields.wrong("remind_days", invalid::number(self.remind_days, "0 to 25"));
            }
            Some(Action::Remind(card, days?))
        })
    }
}

impl ToIntent for v1::SetAutopayRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_card(&self.idempotency_key, &self.name, context, |fields, card| {
            let schedule = read_schedule(fields, self)?;
            Some(Action::Autopay(card, Some(schedule)))
        })
    }
}

fn read_schedule(fields: &mut Fields<'_>, asked: &v1::SetAutopayRequest) -> Option<Schedule> {
    let within = |fields: &mut Fields<'_>, (field, said): (&'static str, u32), (least, most)| {
        if !(least..=most).contains(&said) {
            fields.wrong(field, invalid::required_number(said, format_args!("{least} to {most}")));
        }
        u16::try_from(said).ok().filter(|_| (least..=most).contains(&said))
    };
    let day = within(fields, ("day", asked.day), (1, 31));
    let hour = within(fields, ("hour", asked.hour), (0, 23));
    let minute = within(fields, ("minute", asked.minute), (0, 59));
    let is_fixed = asked.part() == v1::AutopayPart::Fixed;
    if !is_fixed && asked.units_minor != 0 {
        fields.wrong("units_minor", "is allowed only when part is fixed; omit it or change part");
    }
    let part = match asked.part() {
        v1::AutopayPart::Full => Some(Part::Full),
        v1::AutopayPart::Minimum => Some(Part::Minimum),
        v1::AutopayPart::Fixed => fields.amount("units_minor", asked.units_minor).map(Part::Fixed),
        v1::AutopayPart::Nothing => Some(Part::Nothing),
        v1::AutopayPart::Unspecified => {
            fields.wrong("part", invalid::choice(asked.part, "full, minimum, fixed or nothing"));
            None
        }
    };
    let or_card = match asked.or_card.as_str() {
        "" => Some(None),
        name => fields.card("or_card", name).map(|(_, card)| Some(card)),
    };
    let (((day, hour), (minute, part)), or_card) =
        day.zip(hour).zip(minute.zip(part)).zip(or_card)?;
    let minute = hour.saturating_mul(60).saturating_add(minute);
    Some(Schedule { day: u8::try_from(day).ok()?, minute, part, or_card })
}

/// Parses an action on an account's customer record.
fn ask_customer<'a>(
    idempotency_key: &str,
    account: &str,
    context: impl Into<TenantContext<'a>>,
    read: impl FnOnce(&mut Fields<'a>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let account = fields.account("account", account);
    let action = read(&mut fields);
    let (account, action) = fields.done(account.zip(action))?;
    let (order, action) = (customer_of(tenant, account), action.encode());
    Ok(intent(key, tenant, Command::Act { order, action }))
}

impl ToIntent for v1::SetCustomerLevelRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_customer(&self.idempotency_key, &self.account, context, |fields| {
            let level = u8::try_from(self.level).ok();
            let level = level.filter(|level| (1..=DAY_MAX.len()).contains(&usize::from(*level)));
            if level.is_none() {
                fields.wrong("level", invalid::required_number(self.level, "1 to 5"));
            }
            level.map(Action::Trust)
        })
    }
}

impl ToIntent for v1::SetCustomerIdentityRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context: TenantContext<'_> = context.into();
        ask_customer(&self.idempotency_key, &self.account, context, |fields| {
            let Self { is_name_checked, is_face_checked, .. } = *self;
            let class = u8::try_from(self.class).unwrap_or(0);
            let identity = Identity { class, is_name_checked, is_face_checked };
            if !identity.is_sound() {
                let remedy = "verify the customer first, or use a lower class";
                let why = match self.class {
                    2 => format!("2 requires is_name_checked; {remedy}"),
                    3 => format!("3 requires is_name_checked and is_face_checked; {remedy}"),
                    other => invalid::number(other, "1 to 3"),
                };
                fields.wrong("class", why);
            }
            let born = BirthDate::parse(&self.birth_date);
            if born.is_none() && !self.birth_date.is_empty() {
                let expected = "YYYY-MM-DD, from 1900-01-01";
                fields.wrong(
                    "birth_date",
                    invalid::text(&self.birth_date, "is not a date of birth", expected),
                );
            }
            let attest = |owner| born.map(|born| Action::Attest(identity, owner, born));
            if self.owner.is_empty() {
                return attest(None).or(Some(Action::Identify(identity)));
            }
            // Accounts can share limits only if they are in the same slot.
            let account = named_account("account", &self.account, context).ok()?;
            if account.slot() != owner_slot(context.tenant, &self.owner) {
                fields.wrong(
                    "owner",
                    "does not match; use the owner that the account was opened with",
                );
            }
            let owner = derived_owner(context.tenant, &self.owner);
            attest(Some(owner)).or(Some(Action::IdentifyAs(identity, owner)))
        })
    }
}

impl ToIntent for v1::SetCustomerLimitRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask_customer(&self.idempotency_key, &self.account, context, |fields| {
            let Some(minor) = self.day_max_minor else { return Some(Action::Limit(None)) };
            fields.amount("day_max_minor", minor).map(|max| Action::Limit(Some(max.minor())))
        })
    }
}

pub fn named_card<'a>(
    field: &'static str,
    name: &str,
    context: impl Into<TenantContext<'a>>,
) -> Result<(AccountId, CardId), Refusal> {
    let mut fields = Fields::of(context);
    let named = fields.card(field, name);
    fields.done(named)
}

#[must_use]
pub fn customer(
    (order, now): (&Order, Time),
    position: v1::Position,
    (banks, directory): (&Banks, &Directory),
) -> v1::Customer {
    let body = Body::of(order);
    let (_, allowed) = body.allowed(&Cards::at(directory, order.currency, now).day_max_minor);
    let Identity { class, is_name_checked, is_face_checked } = body.identity;
    let (pay_max, count) = payable(&Payments::at(directory, order.currency, now), class);
    let paid = body.counters.used(count, BusinessDate::at(now)).sum();
    let card = |card: &Card| {
        let autopay = body.autopays.iter().find(|autopay| autopay.card == card.id);
        v1::Card {
            name: card_name(body.account, card.id),
            bank: banks.name(card.bank),
            brand: card.brand.clone(),
            last_four: format!("{:04}", card.last_four),
            fingerprint: card.fingerprint.map(|mac| format!("{mac:032x}")).unwrap_or_default(),
            label: card.label.clone(),
            is_others: card.is_others,
            autopay: autopay.map(|autopay| shown(autopay, body.account, order.currency)),
            remind_days: body.remind_days(card.id).into(),
            funding: body.card_funding(card.id).map_or("", CardFunding::name).to_owned(),
            is_verified: body.is_verified(card.id),
            plan: cards::plan(&body, card.id, order.currency),
            reminder_accounts: body.shared_with(card.id).map(account_name).collect(),
        }
    };
    v1::Customer {
        account: account_name(body.account),
        level: body.level.into(),
        day_max: Some(money(order.currency, allowed)),
        repaid_today: Some(money(order.currency, body.used_on(BusinessDate::at(now)).sum())),
        cards: body.cards.iter().map(card).collect(),
        card_verification: cards::verification(&body, now),
        position: Some(position),
        birth_date: body.birth_date().map(|it| it.to_string()).unwrap_or_default(),
        has_password: body.password.is_some(),
        class: class.into(),
        is_name_checked,
        is_face_checked,
        pay_max: Some(money(order.currency, pay_max)),
        paid: Some(money(order.currency, paid)),
    }
}

/// The limit on payments from the balance for an account class, and its counter.
fn payable(table: &Payments, class: u8) -> (u64, Count) {
    match table.balance_max(class) {
        (ever, u64::MAX) => (ever, Count::Ever),
        (_, year) => (year, Count::Year),
    }
}

fn shown(autopay: &Autopay, account: AccountId, currency: Currency) -> v1::Autopay {
    let Schedule { day, minute, part, or_card } = autopay.schedule;
    let (part, amount) = match part {
        Part::Full => (v1::AutopayPart::Full, None),
        Part::Minimum => (v1::AutopayPart::Minimum, None),
        Part::Fixed(amount) => (v1::AutopayPart::Fixed, Some(amount)),
        Part::Nothing => (v1::AutopayPart::Nothing, None),
    };
    let last_end = match autopay.last.map(|(_, end)| end) {
        None => v1::AutopayEnd::Unspecified,
        Some(End::Repaid) => v1::AutopayEnd::Repaid,
        Some(End::NothingOwed) => v1::AutopayEnd::NothingOwed,
        Some(End::Missed) => v1::AutopayEnd::Missed,
        Some(End::Told) => v1::AutopayEnd::Told,
    };
    v1::Autopay {
        day: day.into(),
        hour: (minute / 60).into(),
        minute: (minute % 60).into(),
        part: part.into(),
        amount: amount.map(Amount::minor).map(|minor| money(currency, minor)),
        next_time: Some(timestamp(autopay.next)),
        last_end: last_end.into(),
        last_time: autopay.last.map(|(at, _)| timestamp(at)),
        or_card: or_card.map(|card| card_name(account, card)).unwrap_or_default(),
    }
}

/// The view of an account that has no customer record yet.
#[must_use]
pub fn new_customer(account: v1::Account) -> v1::Customer {
    let code = account.posted.map(|money| money.currency_code).unwrap_or_default();
    let minor = |minor: u64| {
        let units_minor = i64::try_from(minor).unwrap_or(i64::MAX);
        Some(v1::Money { currency_code: code.clone(), units_minor })
    };
    v1::Customer {
        account: account.name,
        level: 1,
        day_max: DAY_MAX.first().copied().and_then(minor),
        repaid_today: minor(0),
        cards: Vec::new(),
        card_verification: None,
        position: account.position,
        birth_date: String::new(),
        has_password: false,
        class: Identity::UNKNOWN.class.into(),
        is_name_checked: false,
        is_face_checked: false,
        pay_max: minor(payable(&Payments::default(), Identity::UNKNOWN.class).0),
        paid: minor(0),
    }
}

/// The API's view of a card's bill, fetched at `now`.
#[must_use]
pub fn bill(
    account: AccountId,
    card: CardId,
    bill: Bill,
    currency: Currency,
    directory: &Directory,
    now: Time,
) -> v1::CardBill {
    v1::CardBill {
        name: card_name(account, card),
        amount: Some(money(currency, bill.full)),
        minimum: Some(money(currency, bill.minimum)),
        due_date: bill.due.to_string(),
        fetch_time: Some(super::timestamp(now)),
        value_date: BankDays::value_date(directory, now).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_number_is_parsed_and_never_shown() {
        // The card networks' test numbers.
        for (number, brand, last_four) in [
            ("4111 1111 1111 1111", "visa", 1_111),
            ("6200-0000-0000-0005", "unionpay", 5),
            ("5555555555554444", "mastercard", 4_444),
            ("2223003122003222", "mastercard", 3_222),
            ("378282246310005", "amex", 5),
            ("3566002020360505", "jcb", 505),
        ] {
            let read = CardNumber::read(number).unwrap();
            assert_eq!((read.brand(), read.last_four()), (brand, last_four), "{number}");
            assert!(!format!("{read:?}").contains(|char: char| char.is_ascii_digit()));
        }
        for bad in ["", "4111111111111112", "41111111111", "4111 1111 1111 111x", "tok_1"] {
            assert_eq!(CardNumber::read(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_wrong_number_is_not_repeated() {
        let asked = v1::BindCardRequest {
            idempotency_key: "k".to_owned(),
            number: "4111111111111112".to_owned(),
            ..v1::BindCardRequest::default()
        };
        let refused = new_card(&asked, TenantId(0), &Banks::default()).unwrap_err();
        let said = format!("{refused} {refused:?}");
        assert!(said.contains("number") && !said.contains("1111"), "{said}");
    }
}
