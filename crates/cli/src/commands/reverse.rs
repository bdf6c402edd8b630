//! `paycore reverse`: pays a transfer back, whole or in part.

use client::{Client, NewReversal, Request, TransferId};

use super::annotation::AnnotationArgs;
use super::context::CliContext;
use super::period::ValueDateArg;
use super::transaction::portion::{Portion, with_leg_hint};
use super::transaction::view;
use super::views::Done;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Reverse a transfer, whole or in part
///
/// With --amount, --leg, --rest, --debt-account, --memo or --metadata, the reversal is a transaction.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore reverse tr_0-1042-3")]
pub struct Args {
    /// Transfer id
    #[arg(value_name = "TRANSFER", value_parser = read_transfer)]
    transfer: TransferId,
    /// Alias or id of an account that the transfer credited. Optional
    #[arg(value_name = "CREDITED")]
    credited: Option<String>,
    /// Reverse all that earlier reversals have left, on any shards
    #[arg(long, conflicts_with_all = ["amount", "legs"])]
    rest: bool,
    #[command(flatten)]
    part: Part,
    #[command(flatten)]
    key: KeyArg,
}

// A doc comment here would replace the description of each command that includes these flags.
#[derive(Debug, clap::Args)]
pub(super) struct Part {
    /// Amount to reverse, taken from the legs in proportion. They must all have the same payer
    #[arg(long, value_name = "AMOUNT", conflicts_with = "legs")]
    amount: Option<String>,
    /// Amount to reverse of one leg, as INDEX:AMOUNT:DEBIT:CREDIT, or 0:AMOUNT if it is the only one. Legs count from 0. Repeat for more legs
    #[arg(long = "leg", value_name = "LEG")]
    legs: Vec<String>,
    /// Force the reversal: this overdraft or external account pays what the payees cannot
    #[arg(long, value_name = "ACCOUNT")]
    debt_account: Option<String>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    date: ValueDateArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let Part { annotation, .. } = &args.part;
    if args.rest
        || args.part.has_amounts()
        || args.part.debt_account.is_some()
        || !annotation.memo.is_empty()
        || !annotation.metadata()?.is_empty()
    {
        return args.part.send(args.transfer, false, &args.key, &context);
    }
    let request = match &args.credited {
        Some(credited) => Request::reverse_transfer(args.transfer, context.account(credited)?),
        None => Request::reverse(args.transfer),
    };
    app::block_on(async {
        match context.send(args.part.date.add_to(request), None, &args.key).await {
            Ok(sent) => context.screen().show(&Done::new("reversed", &sent)),
            Err(why) if why.has_minor_units() => {
                let original = context.connect().await?.get_transfer(args.transfer).await.ok();
                Err(why.in_currency(original.and_then(|it| Some(it.legs.first()?.amount.currency))))
            }
            Err(why) => Err(why),
        }
    })
}

impl Part {
    const fn has_amounts(&self) -> bool {
        self.amount.is_some() || !self.legs.is_empty()
    }

    pub(super) fn reverse(
        &self,
        id: TransferId,
        key: &KeyArg,
        context: &CliContext<'_>,
    ) -> Result<(), Failure> {
        self.send(id, true, key, context)
    }

    fn send(
        &self,
        id: TransferId,
        is_transaction: bool,
        key: &KeyArg,
        context: &CliContext<'_>,
    ) -> Result<(), Failure> {
        let what = NewReversal::default()
            .memo(&self.annotation.memo)
            .metadata(self.annotation.metadata()?);
        let debt_account =
            self.debt_account.as_deref().map(|it| context.account(it)).transpose()?;
        let what = debt_account.into_iter().fold(what, NewReversal::debt_account);
        app::block_on(async {
            let mut what = self.date.value_date.into_iter().fold(what, NewReversal::value_date);
            let mut currency = None;
            // Parsing an amount needs the original transaction's currency.
            if self.has_amounts() {
                let client = context.connect().await?;
                let original = match client.get_transfer(id).await {
                    Err(_)
                        if is_transaction
                            && client.transaction(id).await?.state()
                                != client::TransactionState::Posted =>
                    {
                        return Err(Failure::coded(
                            "NOT_REVERSIBLE",
                            "the transaction is not posted",
                        ));
                    }
                    read => read?,
                };
                let codes: Vec<_> =
                    original.legs.iter().map(|it| it.amount.currency.code()).collect();
                let portion = Portion::read(self.amount.as_deref(), &self.legs, &codes, context)?;
                currency = portion.currency();
                what = portion.add_to(
                    what,
                    NewReversal::amount,
                    NewReversal::leg,
                    NewReversal::leg_between,
                );
            }
            let send = async |client: &Client, key: &str| {
                if is_transaction {
                    Box::pin(client.reverse_transaction(id, &what, key)).await
                } else {
                    Box::pin(client.create_transfer_reversal(id, &what, key)).await
                }
            };
            let sent = context.send_new(currency, key, send).await.map_err(with_leg_hint)?;
            context
                .screen()
                .show(&view::written("reversed by", sent.posted.transfer, &sent, context).await)
        })
    }
}

pub(super) fn read_transfer(text: &str) -> Result<TransferId, String> {
    let id = ["transfers/", "transactions/"].iter().find_map(|prefix| text.strip_prefix(prefix));
    id.unwrap_or(text).parse().map_err(|why: ledger::IdError| why.to_string())
}
