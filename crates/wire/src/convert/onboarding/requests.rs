//! Reads the requests that create and change a service.

use std::ops::RangeInclusive;

use ledger::Command;
use products::service::{
    Action, BreakerSettings, GrayRelease, Mode, Policy, SCENARIOS, SandboxRun, Settings, Stage,
    TESTERS_MAX, THRESHOLD_MAX, Terms, is_text, record_id,
};
use strum::IntoEnumIterator as _;

use super::names::{check_code, named_service};
use crate::convert::fields::Fields;
use crate::convert::{Intent, Made, Refusal, TenantContext, ToIntent, intent, invalid, key};
use crate::proto::v1;

impl ToIntent for v1::CreateServiceRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (context, key) = (context.into(), key(&self.idempotency_key)?);
        let mut fields = Fields::of(context);
        let merchant = fields.account("merchant_account", &self.merchant_account);
        check_code(&mut fields, &self.code);
        let title = text(&mut fields, "title", &self.title);
        let licence = text(&mut fields, "icp_licence", &self.icp_licence);
        let threshold = threshold(&mut fields, self.threshold);
        let mode = match self.mode() {
            v1::ServiceMode::DepositFree => Some(Mode::DepositFree),
            v1::ServiceMode::UseFirst => Some(Mode::UseFirst),
            v1::ServiceMode::Unspecified => {
                fields.wrong("mode", invalid::choice(self.mode, "deposit_free or use_first"));
                None
            }
        };
        if self.risk_cap.is_none() {
            fields.wrong("risk_cap", "missing; send an amount and its currency");
        }
        let cap = self.risk_cap.as_ref().and_then(|cap| {
            let currency = fields.currency("risk_cap.currency_code", &cap.currency_code);
            fields.amount("risk_cap.units_minor", cap.units_minor).zip(currency)
        });
        let ((merchant, mode), (risk_cap, currency)) = fields.done(merchant.zip(mode).zip(cap))?;

        let order = record_id(context.tenant, merchant, &self.code);
        let policy = Policy { mode, threshold, risk_cap };
        let terms = Terms { merchant, code: self.code.clone(), title, licence, policy }.encode();
        let make = Command::Make { order, currency, terms, seed: [0; 32] };
        Ok(Intent { made: Some(Made::Service(order)), ..intent(key, context.tenant, make) })
    }
}

/// Implements [`ToIntent`] for requests that name a service, given the function that reads each one's action.
macro_rules! actions {
    ($($request:ident => $read:expr,)*) => {$(
        impl ToIntent for v1::$request {
            fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
                let read: fn(&Self, &mut Fields<'_>) -> Option<Action> = $read;
                act(context.into(), &self.idempotency_key, &self.name, &|fields| read(self, fields))
            }
        }
    )*};
}

actions! {
    ReviewServiceRequest => review,
    SignServiceRequest => |asked, fields| Some(sign(asked, fields)),
    RecordSandboxRunRequest => |asked, fields| Some(record_sandbox(asked, fields)),
    ConfigureServiceRequest => |asked, fields| Some(configure(asked, fields)),
    PromoteServiceRequest => |_, _| Some(Action::Promote),
    WaiveServiceGatesRequest => waive,
    SuspendServiceRequest => |asked, fields| Some(Action::Suspend(text(fields, "note", &asked.note))),
    ResumeServiceRequest => |_, _| Some(Action::Resume),
    OffboardServiceRequest => |_, _| Some(Action::Offboard),
}

fn act(
    context: TenantContext<'_>,
    idempotency_key: &str,
    name: &str,
    read: &dyn Fn(&mut Fields<'_>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let (key, order) = (key(idempotency_key)?, named_service("name", name)?);
    let mut fields = Fields::of(context);
    let action = read(&mut fields);
    let act = Command::Act { order, action: fields.done(action)?.encode() };
    Ok(Intent { made: Some(Made::Service(order)), ..intent(key, context.tenant, act) })
}

fn review(asked: &v1::ReviewServiceRequest, fields: &mut Fields<'_>) -> Option<Action> {
    if !asked.note.is_empty() && asked.step() != v1::ServiceReviewStep::Reject {
        fields
            .wrong("note", invalid::text(&asked.note, "would be lost", "a note only with reject"));
    }
    match asked.step() {
        v1::ServiceReviewStep::Start => Some(Action::StartReview),
        v1::ServiceReviewStep::Approve => Some(Action::Approve),
        v1::ServiceReviewStep::Reject => Some(Action::Reject(text(fields, "note", &asked.note))),
        v1::ServiceReviewStep::Unspecified => {
            fields.wrong("step", invalid::choice(asked.step, "start, approve or reject"));
            None
        }
    }
}

fn sign(asked: &v1::SignServiceRequest, fields: &mut Fields<'_>) -> Action {
    if asked.contract.is_empty() {
        fields.wrong("contract", "missing; send the contract's number");
    }
    if asked.tester_accounts.len() > TESTERS_MAX {
        fields.wrong("tester_accounts", invalid::list(asked.tester_accounts.len(), TESTERS_MAX));
    }
    let named = asked.tester_accounts.iter().take(TESTERS_MAX).enumerate();
    let testers = named
        .filter_map(|(at, name)| fields.account(format!("tester_accounts[{at}]"), name))
        .collect();
    Action::Sign { contract: text(fields, "contract", &asked.contract), testers }
}

fn record_sandbox(asked: &v1::RecordSandboxRunRequest, fields: &mut Fields<'_>) -> Action {
    Action::RecordSandbox(SandboxRun {
        passed: number(fields, "passed", asked.passed, 0..=SCENARIOS),
        calls: asked.calls,
        failures: number(fields, "failures", asked.failures, 0..=asked.calls),
    })
}

fn configure(asked: &v1::ConfigureServiceRequest, fields: &mut Fields<'_>) -> Action {
    let settings = Settings {
        threshold: asked.threshold.map(|score| threshold(fields, score)),
        risk_cap: asked.risk_cap_minor.and_then(|cap| fields.amount("risk_cap_minor", cap)),
        gray_one_in: asked
            .gray_one_in
            .map(|it| number(fields, "gray_one_in", it, GrayRelease::RANGE)),
        gray_users: asked.gray_users.map(|it| number(fields, "gray_users", it, GrayRelease::RANGE)),
        breaker: asked.breaker.map(|settings| breaker(fields, settings)),
    };
    if settings == Settings::default() && asked.risk_cap_minor.is_none() {
        fields.wrong("breaker", "missing, like every other setting; send at least one");
    }
    Action::Configure(settings)
}

fn breaker(fields: &mut Fields<'_>, asked: v1::BreakerSettings) -> BreakerSettings {
    let mut settings = BreakerSettings::DEFAULT;
    let BreakerSettings { min_calls, failure_percent, window_seconds, open_seconds, probes } =
        &mut settings;
    let mut read = |field, sent: Option<u32>, setting: &mut u32, range| {
        *setting = number(fields, field, sent.unwrap_or(*setting), range);
    };
    read("breaker.min_calls", asked.min_calls, min_calls, BreakerSettings::COUNTS);
    read(
        "breaker.failure_percent",
        asked.failure_percent,
        failure_percent,
        BreakerSettings::PERCENTS,
    );
    read("breaker.window_seconds", asked.window_seconds, window_seconds, BreakerSettings::SECONDS);
    read("breaker.open_seconds", asked.open_seconds, open_seconds, BreakerSettings::SECONDS);
    read("breaker.probes", asked.probes, probes, BreakerSettings::COUNTS);
    settings
}

fn waive(asked: &v1::WaiveServiceGatesRequest, fields: &mut Fields<'_>) -> Option<Action> {
    const EXPECTED: &str = "sandbox, gray or live";
    let why = match Stage::iter().find(|stage| *stage as i32 == asked.to) {
        Some(to @ (Stage::Sandbox | Stage::Gray | Stage::Live)) => {
            return Some(Action::Waive { to });
        }
        Some(other) => invalid::text(other.name(), "takes no orders", EXPECTED),
        None => invalid::choice(asked.to, EXPECTED),
    };
    fields.wrong("to", why);
    None
}

fn threshold(fields: &mut Fields<'_>, score: u32) -> u16 {
    u16::try_from(number(fields, "threshold", score, 0..=THRESHOLD_MAX.into())).unwrap_or(u16::MAX)
}

fn number(
    fields: &mut Fields<'_>,
    field: &'static str,
    value: u32,
    range: RangeInclusive<u32>,
) -> u32 {
    if !range.contains(&value) {
        fields.wrong(
            field,
            invalid::required_number(value, format!("{} to {}", range.start(), range.end())),
        );
    }
    value
}

fn text(fields: &mut Fields<'_>, field: &'static str, value: &str) -> String {
    if !is_text(value) {
        fields.wrong(field, invalid::text(value, "is too long", "at most 64 characters"));
    }
    value.to_owned()
}
