//! Reads the requests of the `Scores` service.

use ledger::{AMOUNT_MAX, Command, Currency, Key, Order, SubKind};
use products::BusinessDate;
use products::score::{
    Action, BirthDate, DailyCounts, ID_BYTES_MAX, Inputs, SCORE_MAX, STATEMENT_BYTES_MAX, Terms,
    record_id,
};

use super::views::INCIDENTS;
use crate::convert::fields::Fields;
use crate::convert::passwords::read;
use crate::convert::{Intent, Refusal, TenantContext, ToIntent, intent, invalid};
use crate::proto::v1;

/// More friends than a messenger's address book holds.
const FRIENDS_MAX: u16 = 10_000;

/// A request to open a score, with the date against which its birth date is checked.
#[derive(Clone, Copy, Debug)]
pub struct NewScore<'a> {
    pub asked: &'a v1::OpenScoreRequest,
    /// The cluster's date.
    pub today: BusinessDate,
}

impl ToIntent for NewScore<'_> {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let Self { asked, today } = *self;
        let (owner, (born, guardian_consent, inputs)) =
            read((&asked.idempotency_key, &asked.account), context, |fields| {
                let born = BirthDate::parse(&asked.birth_date).filter(|it| it.age(today).is_some());
                if born.is_none() {
                    let expected = format!("YYYY-MM-DD, from 1900-01-01 to {today}");
                    let why = invalid::text(&asked.birth_date, "is not a date of birth", expected);
                    fields.wrong("birth_date", why);
                }
                let consent =
                    optional_id(fields, "guardian_consent_id", &asked.guardian_consent_id);
                let inputs = asked.inputs.as_ref().map(|asked| inputs(fields, asked));
                Some((born?, consent, inputs.unwrap_or_default()))
            })?;
        let make = Command::Make {
            order: record_id(owner.tenant, owner.account),
            // The table's amounts are in fen.
            currency: Currency::CNY,
            terms: Terms { account: owner.account, born, guardian_consent, inputs }.encode(),
            seed: [0; 32],
        };
        Ok(intent(owner.key, owner.tenant, make))
    }
}

/// The request that adds the payments made before a score was opened. Every gateway derives the
/// same key.
#[must_use]
pub fn count_earlier(record: &Order, payments: DailyCounts) -> Intent {
    let (order, action) = (record.id, Action::CountEarlier(payments).encode());
    let key = Key::from_digest(order.to_u128().to_be_bytes());
    intent(key, record.tenant, Command::Act { order, action })
}

/// Whether a command reviews or decides an appeal.
#[must_use]
pub fn decides_appeal(command: &Command) -> bool {
    let Command::Act { order, action } = command else { return false };
    order.product() == Some(SubKind::Score.into())
        && matches!(Action::read(action), Some(Action::Review { .. } | Action::Decide { .. }))
}

impl ToIntent for v1::SetScoreInputsRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        act((&self.idempotency_key, &self.account), context.into(), |fields| {
            if self.inputs.is_none() {
                fields.wrong(
                    "inputs",
                    "missing; send social, assets, good_friends or money_fund_minor",
                );
            }
            Some(Action::SetInputs(inputs(fields, self.inputs.as_ref()?)))
        })
    }
}

impl ToIntent for v1::RecordComplaintRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        act((&self.idempotency_key, &self.account), context.into(), |fields| {
            Some(Action::Complain { case: id(fields, "case_id", &self.case_id) })
        })
    }
}

impl ToIntent for v1::BlacklistCustomerRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        act((&self.idempotency_key, &self.account), context.into(), |fields| {
            Some(Action::Blacklist { decision: id(fields, "decision_id", &self.decision_id) })
        })
    }
}

impl ToIntent for v1::SubmitAppealRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (account, incident) = named_incident(&self.name)?;
        act((&self.idempotency_key, account), context.into(), |fields| {
            if !(1..=STATEMENT_BYTES_MAX).contains(&self.statement.len()) {
                let expected = format!("1 to {STATEMENT_BYTES_MAX} bytes");
                fields.wrong("statement", invalid::length(&self.statement, &expected));
            }
            Some(Action::Appeal { incident, statement: self.statement.clone() })
        })
    }
}

impl ToIntent for v1::ReviewAppealRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (account, incident) = named_incident(&self.name)?;
        act((&self.idempotency_key, account), context.into(), |_| Some(Action::Review { incident }))
    }
}

impl ToIntent for v1::DecideAppealRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (account, incident) = named_incident(&self.name)?;
        act((&self.idempotency_key, account), context.into(), |fields| {
            if self.is_upheld.is_none() {
                fields.wrong("is_upheld", "missing; use true or false");
            }
            let decision = id(fields, "decision_id", &self.decision_id);
            Some(Action::Decide { incident, is_upheld: self.is_upheld?, decision })
        })
    }
}

fn act<'a>(
    key_and_account: (&str, &str),
    context: TenantContext<'a>,
    action: impl FnOnce(&mut Fields<'a>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let (owner, action) = read(key_and_account, context, action)?;
    let (order, action) = (record_id(owner.tenant, owner.account), action.encode());
    Ok(intent(owner.key, owner.tenant, Command::Act { order, action }))
}

fn named_incident(name: &str) -> Result<(&str, u32), Refusal> {
    let (account, number) = name.rsplit_once(INCIDENTS).unwrap_or(("", name));
    let parsed = number.parse().ok().filter(|_| !account.is_empty());
    parsed.map(|number| (account, number)).ok_or_else(|| {
        let expected = "a name such as accounts/acc_…/score/incidents/1";
        Refusal::field("name", invalid::text(number, "names no incident", expected))
    })
}

fn inputs(fields: &mut Fields<'_>, asked: &v1::ScoreInputs) -> Inputs {
    let mut small = |field, value: Option<u32>, max| up_to(fields, field, value?.into(), max);
    Inputs {
        social: small("inputs.social", asked.social, SCORE_MAX),
        assets: small("inputs.assets", asked.assets, SCORE_MAX),
        good_friends: small("inputs.good_friends", asked.good_friends, FRIENDS_MAX),
        money_fund: asked
            .money_fund_minor
            .and_then(|fund| up_to(fields, "inputs.money_fund_minor", fund, AMOUNT_MAX)),
        snapshot: optional_id(fields, "inputs.snapshot_id", &asked.snapshot_id),
    }
}

fn up_to<T>(fields: &mut Fields<'_>, field: &'static str, value: i64, max: T) -> Option<T>
where
    T: TryFrom<i64> + Copy + Ord + std::fmt::Display,
{
    T::try_from(value).ok().filter(|value| *value <= max).or_else(|| {
        fields.wrong(field, invalid::number(value, format_args!("0 to {max}")));
        None
    })
}

fn id(fields: &mut Fields<'_>, field: &'static str, text: &str) -> String {
    if !(1..=ID_BYTES_MAX).contains(&text.len()) || !text.bytes().all(|it| it.is_ascii_graphic()) {
        let expected = format!("1 to {ID_BYTES_MAX} ASCII characters without spaces");
        fields.wrong(field, invalid::text(text, "is not a valid id", expected));
    }
    text.to_owned()
}

fn optional_id(fields: &mut Fields<'_>, field: &'static str, text: &str) -> String {
    if text.is_empty() { String::new() } else { id(fields, field, text) }
}
