//! `paycore service`: merchants' services and their onboarding.

mod args;
mod view;

use std::path::Path;

use app::exit::Failure;
use app::{Invocation, block_on};
use client::{BreakerSettings, NewService, Service, ServiceChange, ServiceId, ServiceSettings};
use serde::Deserialize;
use serde::de::DeserializeOwned;

pub use self::args::Args;
use self::args::{Apply, Command, Configure, Target};
use super::context::{CliContext, read_money, told};
use super::omitted;

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = &CliContext::new(invocation)?;
    let (target, change) = match &args.command {
        Command::Apply(args) => return apply(args, context),
        Command::Show { service, .. } => return view::service(&read(context, service)?, context),
        Command::List { account, stage, page, .. } => {
            let merchant = account.as_ref().map(|name| context.account(name)).transpose()?;
            let found = block_on(async {
                let client = context.connect().await?;
                Ok(page
                    .search(async |query| client.list_services(merchant, *stage, query).await)
                    .await?)
            })?;
            return view::services(&found, context);
        }
        Command::Monitor { service, page, .. } => {
            let id = resolve(context, service)?;
            let found = block_on(async {
                let client = context.connect().await?;
                Ok(page.search(async |query| client.list_abnormal_orders(id, query).await).await?)
            })?;
            return view::abnormal_orders(&found, context);
        }
        Command::Review(target) => (target, ServiceChange::StartReview),
        Command::Approve(target) => (target, ServiceChange::Approve),
        Command::Reject(args) => (&args.target, ServiceChange::Reject(args.note())),
        Command::Sign { target, contract, tester } => {
            let testers = tester.iter().map(|it| context.account(it)).collect::<Result<_, _>>()?;
            (target, ServiceChange::Sign { contract: contract.clone(), testers })
        }
        Command::RecordSandbox { target, report, exam } => {
            (target, sandbox_run(report, exam.as_deref(), context)?)
        }
        Command::Configure(args) => (&args.target, settings(args, context)?),
        Command::Promote(target) => (target, ServiceChange::Promote),
        Command::Waive { target, to } => (target, ServiceChange::Waive(*to)),
        Command::Suspend(args) => (&args.target, ServiceChange::Suspend(args.note())),
        Command::Resume(target) => (target, ServiceChange::Resume),
        Command::Offboard(target) => (target, ServiceChange::Offboard),
    };
    send(target, &change, context).map_err(mention_exam)
}

/// The ledger knows only the sum of the receiver's run and the exam.
fn mention_exam(failure: Failure) -> Failure {
    if failure.code() != Some("SANDBOX_GATE_NOT_MET") {
        return failure;
    }
    let hint = format!(
        "{} If it was recorded with --exam, each scenario of the exam that has not passed counts as one of the 30.",
        failure.hint().unwrap_or_default()
    );
    failure.with_hint(hint.trim_start())
}

/// The service that an argument names: `svc_…`, or `MERCHANT/CODE`.
pub(super) fn resolve(context: &CliContext<'_>, text: &str) -> Result<ServiceId, Failure> {
    if let Ok(id) = wire::convert::named_service("service", text) {
        return Ok(id.into());
    }
    let Some((merchant, code)) = text.rsplit_once('/') else {
        return Err(Failure::usage(format!(
            "{text:?} is not a service; write its id, svc_…, or MERCHANT/CODE"
        )));
    };
    let merchant = context.account(merchant)?;
    block_on(async { Ok(context.connect().await?.find_service(merchant, code).await?) })
}

pub(super) fn read(context: &CliContext<'_>, text: &str) -> Result<Service, Failure> {
    let id = resolve(context, text)?;
    block_on(async { Ok(context.connect().await?.service(id).await?) })
}

fn apply(args: &Apply, context: &CliContext<'_>) -> Result<(), Failure> {
    let (merchant, cap) =
        (context.account(&args.merchant)?, read_money(&args.risk_cap, &args.currency)?);
    let key = args.key.idempotency_key.clone().unwrap_or_else(client::new_key);
    let new = NewService::new(merchant, &args.code, args.mode.into(), args.threshold, cap)
        .with_title(args.title.clone().unwrap_or_default())
        .with_licence(args.licence.clone().unwrap_or_default())
        .with_key(&key);
    block_on(async {
        let client = context.connect().await?;
        let created = client.create_service(&new).await;
        let id = created.map_err(|error| told(error, Some(cap.currency)).with_key(&key))?;
        view::service(&client.service(id).await?, context)
    })
}

fn send(target: &Target, change: &ServiceChange, context: &CliContext<'_>) -> Result<(), Failure> {
    let id = resolve(context, &target.service)?;
    block_on(async {
        let sent = context
            .send_new(None, &target.key, async |client, key| {
                client.change_service(id, change, key).await
            })
            .await?;
        view::service(&sent.client.service(id).await?, context)
    })
}

fn settings(args: &Configure, context: &CliContext<'_>) -> Result<ServiceChange, Failure> {
    let amount = |text: &String| {
        let current = read(context, &args.target.service)?.risk_cap.unwrap_or_default();
        read_money(text, &current.currency_code).map(|money| money.amount)
    };
    let Configure { min_calls, failure_percent, window_seconds, open_seconds, probes, .. } = *args;
    let breaker =
        BreakerSettings { min_calls, failure_percent, window_seconds, open_seconds, probes };
    if args.breaker && !args.replace {
        let old = read(context, &args.target.service)?.breaker.and_then(|it| it.settings);
        check_omitted(&breaker, &old.unwrap_or_default())?;
    }
    Ok(ServiceChange::Configure(ServiceSettings {
        threshold: args.threshold,
        risk_cap: args.risk_cap.as_ref().map(amount).transpose()?,
        gray_one_in: args.gray_one_in,
        gray_users: args.gray_users,
        breaker: args.breaker.then_some(breaker),
    }))
}

fn check_omitted(new: &BreakerSettings, old: &BreakerSettings) -> Result<(), Failure> {
    let is_reset = |new: Option<u32>, old: Option<u32>, default: u32| {
        new.is_none() && old.is_some_and(|old| old != default)
    };
    let flags = [
        ("--min-calls", is_reset(new.min_calls, old.min_calls, 50)),
        ("--failure-percent", is_reset(new.failure_percent, old.failure_percent, 50)),
        ("--window-seconds", is_reset(new.window_seconds, old.window_seconds, 10)),
        ("--open-seconds", is_reset(new.open_seconds, old.open_seconds, 30)),
        ("--probes", is_reset(new.probes, old.probes, 5)),
    ];
    omitted::check("the breaker", &flags)
}

/// The gate has one set of counts, so each scenario of the exam that has not passed is taken from the receiver's.
fn sandbox_run(
    run: &Path,
    exam: Option<&Path>,
    context: &CliContext<'_>,
) -> Result<ServiceChange, Failure> {
    #[derive(Deserialize)]
    struct Run {
        passed: u32,
        calls: u32,
        failures: u32,
    }
    #[derive(Default, Deserialize)]
    struct Exam {
        scenarios: u32,
        passed: u32,
        calls: u32,
        failures: u32,
    }
    let run: Run = read_summary(run, "run")?;
    let exam: Exam = exam.map(|path| read_summary(path, "exam")).transpose()?.unwrap_or_default();
    if exam.passed < exam.scenarios {
        context.screen().warn(format_args!(
            "the exam has passed only {} of {} scenarios, so the gate is not met; the others are taken from the receiver's {}",
            exam.passed, exam.scenarios, run.passed
        ));
    }
    Ok(ServiceChange::RecordSandboxRun {
        passed: run.passed.saturating_sub(exam.scenarios.saturating_sub(exam.passed)),
        // An order can go wrong without a call, and the gate takes no more failures than calls.
        calls: run.calls.saturating_add(exam.calls.max(exam.failures)),
        failures: run.failures.saturating_add(exam.failures),
    })
}

fn read_summary<T: DeserializeOwned>(path: &Path, command: &str) -> Result<T, Failure> {
    #[derive(Deserialize)]
    struct Report<T> {
        summary: T,
    }
    let text = app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
    let report: Report<T> = app::input::parse_json(path, &text).map_err(|why| {
        Failure::usage(why)
            .with_hint(format!("use the output of `paycore sandbox {command} -o json`"))
    })?;
    Ok(report.summary)
}
