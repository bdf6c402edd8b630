//! `paycore repayment reconcile`: compares a bank's daily file with the ledger.

use std::path::PathBuf;

use ledger::Currency;
use products::BusinessDate;
use serde::Serialize;

use super::super::context::CliContext;
use app::Invocation;
use app::config::Topology;
use app::exit::{Failure, Verdict};
use app::output::{Paint, Show, money};
use bank::{Reconciled, Reconciler};

/// Reconcile a bank's daily file with the ledger
///
/// Records payments that the bank made but had not confirmed. If the payer was already refunded, the payment is booked
/// to suspense. So is any difference between the booked and the listed amount, once (see `paycore repayment suspense`).
/// For a past day, the file's total is settled once between the bank and the reserve.
///
/// Compares the payments of all tenants. It books the differences of --tenant and of the tenants in `paycore directory show`,
/// and lists the others as open. Exits with 1 if a difference is open, or an earlier day was skipped. Operators only.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment reconcile sim 2026-12-31 --topology /etc/paycore/cluster.toml"
)]
pub(super) struct Args {
    /// Bank, as named in the topology
    #[arg(value_name = "BANK")]
    bank: String,
    /// Business day, such as 2026-12-31. Its file is available from 10:00 the next day
    #[arg(value_name = "DATE")]
    date: BusinessDate,
    /// Topology file with the bank's address
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
}

pub(super) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let topology = args.topology.as_ref().unwrap_or(&invocation.settings.cluster.topology);
    let topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    topology.day_offset().adopt();
    let bank = topology.banks.iter().find(|bank| bank.name == args.bank);
    let bank = bank.ok_or_else(|| {
        Failure::usage(format!(
            "bank `{}` is not configured; use a name from the topology's [[banks]]",
            args.bank
        ))
    })?;
    let (found, skipped) = app::block_on(async {
        let client = context.connect().await?;
        let (directory, shards) = (topology.directory(), topology.shards());
        let reconciler = Reconciler::new(bank, directory, shards, client)?;
        let reconciler = reconciler.with_test_clock(topology.has_test_clock());
        let found = reconciler.reconcile(args.date).await?;
        let skipped = if found.settled.is_empty() {
            Vec::new()
        } else {
            reconciler.skipped_before(args.date).await?
        };
        Ok::<_, Failure>((found, skipped))
    })?;
    let open = found.differences.iter().filter(|difference| difference.what.is_open()).count();
    let is_settled = found.settled.iter().all(|settled| settled.is_booked);
    context.screen().show(&View { date: args.date.to_string(), found })?;
    match open {
        0 if is_settled && skipped.is_empty() => Ok(()),
        0 if is_settled => {
            let days = Vec::from_iter(skipped.iter().map(ToString::to_string)).join(", ");
            Err(Failure::verdict(
                Verdict::Violated,
                format!("this day is settled, but not {days}; reconcile each of those"),
            ))
        }
        0 => Err(Failure::verdict(
            Verdict::Violated,
            "the day was already settled with different totals; ask the bank why its file changed"
                .to_owned(),
        )),
        open => Err(Failure::verdict(Verdict::Violated, format!("{open} payments still differ"))),
    }
}

#[derive(Debug, Serialize)]
struct View {
    date: String,
    #[serde(flatten)]
    found: Reconciled,
}

impl Show for View {
    fn text(&self, paint: Paint) -> String {
        let Reconciled { listed, matched, differences, .. } = &self.found;
        let mut text = format!("{}  {listed} payments, {matched} as booked", self.date);
        for difference in differences {
            let what = difference.what;
            let words = if what.is_open() { paint.bad(what.text()) } else { what.text().into() };
            let amount = shown(difference.amount, &difference.currency);
            text.push_str(&format!("\n  {}  {amount}  {words}", difference.reference));
            if let Some(name) = &difference.suspense {
                text.push_str(&format!("; the difference is in suspense as {name}"));
            }
        }
        for settled in &self.found.settled {
            let amount = shown(settled.amount, &settled.currency);
            let way = if settled.is_funding { "into" } else { "out of" };
            text.push_str(&format!("\n  {amount} {way} the reserve"));
            if !settled.is_booked {
                text.push_str(&format!(": {}", paint.bad("settled before with another sum")));
            }
        }
        text
    }
}

fn shown(minor: u64, code: &str) -> String {
    Currency::from_code(code)
        .map_or_else(|_| minor.to_string(), |currency| money(minor.into(), currency))
}
