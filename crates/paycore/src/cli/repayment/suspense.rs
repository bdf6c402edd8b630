//! `paycore repayment suspense`: what was booked to suspense and is not cleared, read off the statements of the shards' own accounts.

use std::collections::BTreeSet;
use std::path::PathBuf;

use client::{
    AccountId, AccountKind, Client, Error, Freshness, JournalKind, RepaymentId, Side, TenantId,
};
use futures::TryStreamExt;
use ledger::OrderId;
use serde::Serialize;
use wire::convert::{clearing_id, unasked_id};
use wire::limits::PAGE_SIZE_MAX;

use super::super::options::Reach;
use super::super::teller::Teller;
use super::super::views::{Amount, units};
use crate::cli::Invocation;
use crate::config::Topology;
use crate::exit::Failure;
use crate::output::{Paint, Show, time};

/// List banks' payments that wait in suspense
///
/// Those of all tenants, the oldest first, each with what `paycore repayment clear` takes. The card is shown of the operator's own, and of the
/// tenant's that --tenant names. Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment suspense --topology cluster.toml")]
pub(super) struct Args {
    /// The cluster's topology file, which says what shards and banks there are
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
    #[command(flatten)]
    pub(super) reach: Reach,
}

#[derive(Debug, Serialize)]
struct Listed {
    suspense: Vec<Case>,
}

#[derive(Debug, Serialize)]
struct Case {
    #[serde(skip)]
    id: RepaymentId,
    reference: String,
    /// With its bank; empty when it is another tenant's.
    card: String,
    amount: Amount,
    /// Whether somebody owes it; otherwise it is owed to somebody.
    collect: bool,
    book_time: String,
}

pub(super) fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let teller = Teller::new(around)?;
    let topology = args.topology.as_ref().unwrap_or(&around.settings.cluster.topology);
    let topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    let shards = topology.shards();
    crate::cli::block_on(async {
        let client = teller.connect().await?;
        let (books, mut suspense) = (client.clone().for_tenant(TenantId(0)), Vec::new());
        for sum in books.audit().await?.sums {
            for slot in (0..shards.count()).map(|shard| shards.first_slot(shard)) {
                for (kind, side) in
                    [(AccountKind::Suspense, Side::Credit), (AccountKind::Late, Side::Debit)]
                {
                    suspense.extend(open(&books, kind.system_id(sum.currency, slot), side).await?);
                }
            }
        }
        for case in &mut suspense {
            case.card = card(case.id, [&client, &books]).await?;
            // By its bank's name for it, what was written down can be cleared for any tenant.
            let (_, name) = case.card.split_once("/cards/").unwrap_or_default();
            let mut ids =
                topology.banks.iter().map(|bank| unasked_id(TenantId(0), bank.number, name));
            if ids.any(|id| id == case.id.order()) {
                name.clone_into(&mut case.reference);
            }
        }
        suspense.sort_by(|one, other| one.book_time.cmp(&other.book_time));
        teller.screen().show(&Listed { suspense })
    })
}

/// What is open on an account that grows by `side`. A statement has the newest first, so a clearing comes before what it clears.
async fn open(books: &Client, account: AccountId, side: Side) -> Result<Vec<Case>, Failure> {
    let (mut cases, mut clearings) = (Vec::new(), BTreeSet::new());
    let mut lines = std::pin::pin!(books.postings(account, PAGE_SIZE_MAX, Freshness::Linearizable));
    loop {
        let line = match lines.try_next().await {
            Ok(Some(line)) => line,
            Err(why) if why.code() != Some("ACCOUNT_NOT_FOUND") => return Err(why.into()),
            Ok(None) | Err(_) => return Ok(cases),
        };
        let order = OrderId::of_payee(line.counter).filter(|_| line.kind != JournalKind::Return);
        let Some(order) = order else { continue };
        if line.side != side {
            clearings.insert(order);
        } else if !clearings.remove(&clearing_id(order)) {
            let id = RepaymentId::from(order);
            cases.push(Case {
                id,
                reference: id.to_string(),
                card: String::new(),
                amount: Amount::new(units(line.amount), line.currency),
                collect: side == Side::Debit,
                book_time: time(line.at),
            });
        }
    }
}

async fn card(id: RepaymentId, readers: [&Client; 2]) -> Result<String, Failure> {
    for reader in readers {
        match reader.repayment(id, Freshness::Linearizable).await {
            Ok(found) if found.card.is_empty() => return Ok(found.from_card),
            Ok(found) => return Ok(found.card),
            Err(Error::Rejected { .. }) => {}
            Err(why) => return Err(why.into()),
        }
    }
    Ok(String::new())
}

impl Show for Listed {
    fn text(&self, _: Paint) -> String {
        if self.suspense.is_empty() {
            return "no bank's payment is in suspense".to_owned();
        }
        let line = |Case { reference, card, amount, collect, book_time, .. }: &Case| {
            let next = if *collect { "to be collected" } else { "to be paid out" };
            format!("{book_time}  {reference}  {amount}  {next}  {card}")
        };
        self.suspense.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.suspense.iter().map(serde_json::to_string).collect()
    }
}
