//! `paycore get-transfer`, and how a transfer is shown.

use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};
use client::{AccountId, Transfer, TransferId, TransferLeg};
use serde::Serialize;
use wire::convert::counter_name;

use super::annotation::AnnotationView;
use super::context::CliContext;
use super::reverse::read_transfer;
use super::views::{Amount, units};

/// Show a transfer: its legs, state, memo and reversal
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore get-transfer tr_0-1042-3")]
pub struct Args {
    /// Transfer id
    #[arg(value_name = "TRANSFER", value_parser = read_transfer)]
    transfer: TransferId,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        let transfer = context.connect().await?.get_transfer(args.transfer).await?;
        context.screen().show(&TransferView::new(&transfer, &context))
    })
}

#[derive(Debug, Serialize)]
pub(super) struct TransferView {
    transfer: String,
    kind: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    exact_kind: Option<String>,
    state: String,
    create_time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_date: Option<String>,
    legs: Vec<LegView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reverses: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reversed_by: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reversals: Vec<String>,
    #[serde(flatten)]
    annotation: AnnotationView,
}

#[derive(Debug, Serialize)]
struct LegView {
    debit_account: String,
    credit_account: String,
    amount: Amount,
    state: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    reversed: Option<Amount>,
    #[serde(skip)]
    text: String,
}

impl TransferView {
    pub(super) const HEADER: [&str; 6] = ["TIME", "TRANSFER", "KIND", "STATE", "LEGS", "MEMO"];

    pub(super) fn new(transfer: &Transfer, context: &CliContext<'_>) -> Self {
        Self {
            transfer: transfer.id.to_string(),
            kind: word(transfer.kind),
            exact_kind: transfer.exact_kind.clone(),
            state: word(transfer.state),
            create_time: time(transfer.at),
            value_date: transfer.value_date.map(|date| date.to_string()),
            legs: transfer.legs.iter().map(|leg| LegView::new(leg, context)).collect(),
            reverses: transfer.reverses.map(|id| id.to_string()),
            reversed_by: transfer.reversed_by.map(|id| id.to_string()),
            reversals: transfer.reversals.iter().map(ToString::to_string).collect(),
            annotation: AnnotationView::new(&transfer.memo, &transfer.metadata),
        }
    }

    /// The transfer's cells, in the order of [`Self::HEADER`].
    pub(super) fn cells(&self) -> [String; 6] {
        let legs = match self.legs.as_slice() {
            [] => String::new(),
            [only] => only.text.clone(),
            [first, others @ ..] => format!("{}, and {} more", first.text, others.len()),
        };
        let memo = self.annotation.brief().unwrap_or_default();
        [self.create_time.clone(), self.transfer.clone(), self.reason(), self.outcome(), legs, memo]
    }

    fn reason(&self) -> String {
        let kind = self.exact_kind.as_ref().unwrap_or(&self.kind);
        self.reverses.as_ref().map_or_else(|| kind.clone(), |id| format!("{kind} of {id}"))
    }

    fn outcome(&self) -> String {
        let state = &self.state;
        self.reversed_by
            .as_ref()
            .map_or_else(|| state.clone(), |id| format!("{state}, reversed by {id}"))
    }
}

impl Show for TransferView {
    fn text(&self, _: Paint) -> String {
        let mut lines = vec![
            format!("transfer   {}", self.transfer),
            format!("kind       {}", self.reason()),
            format!("state      {}", self.outcome()),
            format!("time       {}", self.create_time),
        ];
        lines.extend(self.value_date.iter().map(|date| format!("value date {date}")));
        for leg in &self.legs {
            let part = leg.reversed.as_ref().filter(|_| self.reversed_by.is_none());
            let part = part.map(|amount| format!(", {amount} reversed")).unwrap_or_default();
            lines.push(format!("leg        {}, {}{part}", leg.text, leg.state));
        }
        lines.extend(self.reversals.iter().map(|id| format!("reversal   {id}")));
        lines.extend(self.annotation.lines());
        lines.join("\n")
    }
}

impl LegView {
    fn new(leg: &TransferLeg, context: &CliContext<'_>) -> Self {
        let id = |party| counter_name(party).rsplit('/').next().unwrap_or_default().to_owned();
        let name = |id: &str| {
            id.parse::<AccountId>().map_or_else(|_| id.to_owned(), |id| context.name(id))
        };
        let (debit_account, credit_account) = (id(leg.debit), id(leg.credit));
        let amount = Amount::new(units(leg.amount.amount), leg.amount.currency);
        let text = format!("{amount} from {} to {}", name(&debit_account), name(&credit_account));
        let reversed = leg.reversed.map(|it| Amount::new(units(it.amount), it.currency));
        Self { debit_account, credit_account, amount, state: word(leg.state), reversed, text }
    }
}

/// Kinds and states are single words, which the API spells in lower case.
fn word(variant: impl std::fmt::Debug) -> String {
    format!("{variant:?}").to_lowercase()
}
