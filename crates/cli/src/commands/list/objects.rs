//! The lists of accounts, holds, charges, refunds, envelopes and events.

use std::fmt::Debug;

use app::exit::Failure;
use app::output::{money, time};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::{AccountId, Annotated, ChargeId, ChargeState, EnvelopeState, HoldState, ListFilter};
use serde::Serialize;

use super::flags::{ListFlags, metadata_pair};
use crate::commands::annotation::AnnotationView;
use crate::commands::charge::ChargeView;
use crate::commands::context::CliContext;
use crate::commands::envelope::EnvelopeView;
use crate::commands::event::EventView;
use crate::commands::refund::RefundView;
use crate::commands::views::{AccountView, HoldView};

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum AccountState {
    Open,
    Closed,
}

const HOLD_STATES: [(&str, HoldState); 4] = [
    ("active", HoldState::Active),
    ("posted", HoldState::Posted),
    ("voided", HoldState::Voided),
    ("expired", HoldState::Expired),
];
const CHARGE_STATES: [(&str, ChargeState); 4] = [
    ("unpaid", ChargeState::Unpaid),
    ("paid", ChargeState::Paid),
    ("settled", ChargeState::Settled),
    ("closed", ChargeState::Closed),
];
const ENVELOPE_STATES: [(&str, EnvelopeState); 4] = [
    ("unpaid", EnvelopeState::Unpaid),
    ("open", EnvelopeState::Open),
    ("empty", EnvelopeState::Empty),
    ("expired", EnvelopeState::Expired),
];

/// List accounts, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list accounts --state open --metadata tier=gold")]
pub(super) struct Accounts {
    /// List only accounts in this state
    #[arg(long, value_enum)]
    state: Option<AccountState>,
    /// List only accounts with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Accounts {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = narrow(ListFilter::accounts(), self.state, |all, state| {
            all.closed(state == AccountState::Closed)
        });
        let filter =
            narrow(filter, self.metadata.clone(), |all, (key, value)| all.metadata(key, value));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_accounts(&filter, query).await).await?)
        })?;
        let header = ["OPENED", "ACCOUNT", "STATE", "BALANCE", "MEMO"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let state = if it.closed { AccountState::Closed } else { AccountState::Open };
            let view = AnnotationView::of(it).below(AccountView::new(
                it,
                it.overdraft(),
                context.alias_of(it.id),
            ));
            let cells = [
                time(it.opened_at),
                context.name(it.id),
                word(state),
                money(it.posted.into(), it.currency),
                brief(it),
            ];
            (view, cells)
        })
    }
}

/// List holds, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list holds --state active --account acc_lin")]
pub(super) struct Holds {
    /// List only holds in this state
    #[arg(long, value_parser = one_of(HOLD_STATES))]
    state: Option<HoldState>,
    /// List only holds with this payer or payee (alias or id)
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only holds with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Holds {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = narrow(ListFilter::holds(), self.state, |all, state| all.state(state));
        let filter =
            narrow(filter, self.metadata.clone(), |all, (key, value)| all.metadata(key, value));
        let filter =
            narrow(filter, resolve(self.account.as_deref(), context)?, |all, id| all.account(id));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_holds(&filter, query).await).await?)
        })?;
        let header = ["HOLD", "PAYER", "PAYEE", "AMOUNT", "STATE", "MEMO"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let view = AnnotationView::of(it).below(HoldView::new(it, context));
            let cells = [
                it.id.to_string(),
                context.name(it.debit),
                context.name(it.credit),
                money(it.amount.into(), it.currency),
                word(it.state),
                brief(it),
            ];
            (view, cells)
        })
    }
}

/// List charges, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list charges --state unpaid --account acc_shop")]
pub(super) struct Charges {
    /// List only charges in this state
    #[arg(long, value_parser = one_of(CHARGE_STATES))]
    state: Option<ChargeState>,
    /// List only charges with this merchant or payer (alias or id)
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only charges with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Charges {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = narrow(ListFilter::charges(), self.state, |all, state| all.state(state));
        let filter =
            narrow(filter, self.metadata.clone(), |all, (key, value)| all.metadata(key, value));
        let filter =
            narrow(filter, resolve(self.account.as_deref(), context)?, |all, id| all.account(id));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_charges(&filter, query).await).await?)
        })?;
        let header = ["CREATED", "CHARGE", "MERCHANT", "AMOUNT", "STATE", "MEMO"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let (view, charge) = (ChargeView::new(it, context), &it.charge);
            let cells = [
                it.created_at.map(time).unwrap_or_default(),
                charge.id.to_string(),
                context.name(charge.merchant),
                money(charge.amount.into(), charge.currency),
                word(charge.state),
                AnnotationView::new(&it.memo, &it.metadata).brief().unwrap_or_default(),
            ];
            (view, cells)
        })
    }
}

/// List refunds, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list refunds --account acc_shop")]
pub(super) struct Refunds {
    /// List only refunds of this charge
    #[arg(long, value_name = "CHARGE")]
    charge: Option<ChargeId>,
    /// List only refunds with this merchant or payer (alias or id)
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only refunds with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Refunds {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = narrow(ListFilter::refunds(), self.charge, |all, charge| all.charge(charge));
        let filter =
            narrow(filter, self.metadata.clone(), |all, (key, value)| all.metadata(key, value));
        let filter =
            narrow(filter, resolve(self.account.as_deref(), context)?, |all, id| all.account(id));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_refunds(&filter, query).await).await?)
        })?;
        let header = ["CREATED", "REFUND", "MERCHANT", "AMOUNT", "REASON"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let view = RefundView::new(it);
            let cells = [
                time(it.created_at),
                it.id.to_string(),
                context.name(it.merchant),
                money(it.amount.into(), it.currency),
                it.reason.clone(),
            ];
            (view, cells)
        })
    }
}

/// List envelopes, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list envelopes --state open")]
pub(super) struct Envelopes {
    /// List only envelopes in this state
    #[arg(long, value_parser = one_of(ENVELOPE_STATES))]
    state: Option<EnvelopeState>,
    /// List only envelopes with this sender (alias or id)
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// List only envelopes with this metadata pair
    #[arg(long, value_name = "KEY=VALUE", value_parser = metadata_pair)]
    metadata: Option<(String, String)>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Envelopes {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let filter = narrow(ListFilter::envelopes(), self.state, |all, state| all.state(state));
        let filter =
            narrow(filter, self.metadata.clone(), |all, (key, value)| all.metadata(key, value));
        let filter =
            narrow(filter, resolve(self.account.as_deref(), context)?, |all, id| all.account(id));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_envelopes(&filter, query).await).await?)
        })?;
        let header = ["ENVELOPE", "SENDER", "AMOUNT", "REMAINING", "STATE", "GREETING"];
        ListFlags::show(context.screen(), &page, header, |it| {
            let view = EnvelopeView::new(it, context);
            let cells = [
                it.id.to_string(),
                context.name(it.sender),
                money(it.amount.into(), it.currency),
                money(it.remaining.into(), it.currency),
                word(it.state),
                brief(it),
            ];
            (view, cells)
        })
    }
}

/// List events, newest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list events --oldest-first --without-postings")]
pub(super) struct Events {
    /// Leave out the events that are postings
    #[arg(long)]
    without_postings: bool,
    /// List only events with this account (alias or id)
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    #[command(flatten)]
    flags: ListFlags,
}

impl Events {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let all = ListFilter::events();
        let filter = if self.without_postings { all.without_postings() } else { all };
        let filter =
            narrow(filter, resolve(self.account.as_deref(), context)?, |all, id| all.account(id));
        let page = app::block_on(async {
            let client = context.connect().await?;
            Ok(self.flags.search(async |query| client.list_events(&filter, query).await).await?)
        })?;
        let header = ["TIME", "ACCOUNT", "TYPE", "SUBJECT", "AMOUNT"];
        ListFlags::show(context.screen(), &page, header, |(account, it)| {
            let view =
                AccountEvent { account: account.to_string(), event: EventView::new(it, context) };
            let cells = [
                time(it.at),
                context.name(*account),
                it.kind.clone(),
                it.subject.clone(),
                it.amount
                    .map(|(minor, currency)| money(minor.into(), currency))
                    .unwrap_or_default(),
            ];
            (view, cells)
        })
    }
}

#[derive(Serialize)]
struct AccountEvent {
    account: String,
    #[serde(flatten)]
    event: EventView,
}

/// Applies a filter if its flag was given.
fn narrow<F, V>(filter: F, flag: Option<V>, apply: impl FnOnce(F, V) -> F) -> F {
    match flag {
        Some(value) => apply(filter, value),
        None => filter,
    }
}

fn resolve(name: Option<&str>, context: &CliContext<'_>) -> Result<Option<AccountId>, Failure> {
    name.map(|name| context.account(name)).transpose()
}

fn one_of<S: Copy + Send + Sync + 'static>(
    states: [(&'static str, S); 4],
) -> impl TypedValueParser<Value = S> {
    PossibleValuesParser::new(states.map(|(name, _)| name)).try_map(move |given| {
        states
            .iter()
            .find(|(name, _)| *name == given)
            .map(|(_, state)| *state)
            .ok_or("no such state")
    })
}

fn word(state: impl Debug) -> String {
    format!("{state:?}").to_lowercase()
}

fn brief<T>(item: &Annotated<T>) -> String {
    AnnotationView::of(item).brief().unwrap_or_default()
}
