//! `paycore repayment recover`: books the card payments that a restore has lost, and opens the cards.

use client::{Client, StrandedPayment};
use serde::Serialize;

use super::super::context::CliContext;
use super::super::views::Amount;
use super::suspense::Case;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// The cases that are shown for one bank. `paycore repayment suspense` lists them all.
const CASES_SHOWN_MAX: usize = 10_000;

/// Book the card payments that a restore has lost, and open the cards
///
/// Each bank's adapter fences the old cluster, and lists what it has paid since the backup. Every lost payment is
/// created again, so that its retry replays. Until then, requests that use the bank's cards get CARDS_WAITING, and
/// schedules and debts wait. Run it before clients return. It can be interrupted and run again, and exits with 0 once no
/// bank waits. Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment recover")]
pub(super) struct Args {
    /// Only this bank, as named in the topology. After its recovery, this shows what is still open
    #[arg(long, value_name = "BANK")]
    bank: Option<String>,
    /// Open the bank's cards without booking anything, so that retries and schedules may use them twice. The audit log
    /// records REASON
    #[arg(long, value_name = "REASON", requires = "bank")]
    open_anyway: Option<String>,
}

#[derive(Debug, Serialize)]
struct Report {
    banks: Vec<Bank>,
    /// The banks whose cards still wait, also those that were not asked.
    waiting: Vec<String>,
}

#[derive(Debug, Default, Serialize)]
struct Bank {
    bank: String,
    /// Whether its cards work.
    open: bool,
    /// Whether all its lost payments are booked.
    booked: bool,
    /// Whether its adapter refuses the old cluster.
    fenced: bool,
    recovered: u64,
    without_note: u64,
    in_suspense: usize,
    cases: Vec<Case>,
    stranded: Vec<Stranded>,
    unbookable: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    awaited_file: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip)]
    was_unbooked: bool,
    /// The token of the next page. `None` when no page is left, or after a failure.
    #[serde(skip)]
    next: Option<String>,
}

/// A payment that has not reached its target.
#[derive(Debug, Serialize)]
struct Stranded {
    reference: String,
    tenant: u32,
    account: String,
    target: String,
    amount: Amount,
    #[serde(skip_serializing_if = "Option::is_none")]
    waits_until: Option<String>,
}

impl From<StrandedPayment> for Stranded {
    fn from(it: StrandedPayment) -> Self {
        Self {
            reference: it.reference,
            tenant: it.tenant.0,
            account: it.account.to_string(),
            target: it.target,
            amount: Amount::new(it.amount, it.currency),
            waits_until: it.waits_until.map(time),
        }
    }
}

impl Stranded {
    fn line(&self) -> String {
        let Self { reference, tenant, account, target, amount, waits_until } = self;
        let fate = match waits_until {
            Some(until) => {
                format!(
                    "of {account} waits until {until} for {target}, which is missing, frozen, closed or paid"
                )
            }
            None => format!("was refused by {target}, and is in {account}"),
        };
        format!("  {reference}  {amount}  {fate}  tenant {tenant}")
    }
}

impl Bank {
    /// Books pages until the debits are done, or else all of them.
    async fn book(&mut self, client: &Client, stops_after_debits: bool) -> Result<(), Failure> {
        while let Some(token) = self.next.take() {
            let page = client.recover_cards(&self.bank, &token).await?;
            self.recovered = self.recovered.saturating_add(page.recovered.into());
            self.without_note = self.without_note.saturating_add(page.without_note.into());
            self.in_suspense = self.in_suspense.saturating_add(page.cases.len());
            self.cases.extend(page.cases.into_iter().map(Case::from));
            self.cases.truncate(CASES_SHOWN_MAX);
            self.stranded.extend(page.stranded_payments.into_iter().map(Stranded::from));
            self.unbookable.extend(page.unbookable);
            self.fenced |= page.is_fenced;
            (self.next, self.awaited_file) = (page.next, page.awaited_file);
            if stops_after_debits && page.has_debits {
                break;
            }
        }
        Ok(())
    }

    fn unfinished(&self) -> Option<Failure> {
        let what = format!("{} lists payments that cannot be booked", self.bank);
        let hint = "correct the adapter's list and run this command again; all others are booked";
        let unbookable = (!self.unbookable.is_empty())
            .then(|| Failure::coded("CARDS_WAITING", what).with_hint(hint));
        unbookable.or_else(|| self.awaited_file.as_deref().map(awaits_file))
    }

    fn text(&self, paint: Paint) -> String {
        let Self { bank, recovered, without_note, in_suspense, .. } = self;
        let state = if self.open { paint.good("cards are open") } else { paint.bad("cards wait") };
        let lost = recovered.saturating_add(*without_note);
        let found = if self.was_unbooked {
            format!("{lost} lost payments · {without_note} of them without a note")
        } else {
            "nothing left to book".to_owned()
        };
        // Only an adapter's list is read again afterwards, and not its files.
        let cases = if self.was_unbooked || self.fenced {
            format!("{in_suspense} in suspense")
        } else {
            "`paycore repayment suspense` lists the open cases".to_owned()
        };
        let mut lines = vec![format!("{bank}: {state} · {found} · {cases}")];
        lines.extend(self.cases.iter().map(|case| format!("  {}", case.line())));
        lines.extend(self.stranded.iter().map(Stranded::line));
        lines.extend(self.unbookable.iter().map(|why| format!("  cannot be booked: {why}")));
        if self.open && !self.booked {
            lines.push("  its lost payments are not booked; run `paycore repayment recover` when the adapter answers".to_owned());
        }
        if self.open && self.was_unbooked && !self.fenced {
            lines.push(
                "  the adapter has not fenced the old cluster, so keep that stopped".to_owned(),
            );
        }
        lines.extend(
            self.awaited_file
                .iter()
                .map(|date| format!("  waiting for the bank's complete file of {date}")),
        );
        lines.extend(self.error.iter().map(|why| format!("  {why}")));
        lines.join("\n")
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        if self.banks.is_empty() {
            return "no bank's cards are waiting; `--bank NAME` shows what a recovery has left open".to_owned();
        }
        self.banks.iter().map(|bank| bank.text(paint)).collect::<Vec<_>>().join("\n")
    }
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    app::block_on(async {
        let client = context.connect().await?;
        let unbooked = client.recovery_status().await?.unbooked_banks;
        let names = args.bank.clone().map_or_else(|| unbooked.clone(), |bank| vec![bank]);
        let fenced = match args.bank.as_ref().zip(args.open_anyway.as_ref()) {
            Some((bank, reason)) => client.open_cards_anyway(bank, reason).await?.is_fenced,
            None => false,
        };
        let start = |bank: String| Bank {
            was_unbooked: unbooked.contains(&bank),
            next: args.open_anyway.is_none().then(String::new),
            bank,
            fenced,
            ..Bank::default()
        };
        let mut banks: Vec<Bank> = names.into_iter().map(start).collect();
        let failure = book_all(&mut banks, &client).await;
        let status = client.recovery_status().await?;
        let waiting = status.waiting_banks;
        for bank in &mut banks {
            bank.open = !waiting.contains(&bank.bank);
            bank.booked = !status.unbooked_banks.contains(&bank.bank);
        }
        let failure = failure.or_else(|| banks.iter().find_map(Bank::unfinished));
        context.screen().show(&Report { banks, waiting })?;
        failure.map_or(Ok(()), Err)
    })
}

/// One bank's debits may have funded another's payouts, so all debits come first. A bank that fails does not stop the others.
/// Returns the first failure.
async fn book_all(banks: &mut [Bank], client: &Client) -> Option<Failure> {
    let mut first = None;
    for stops_after_debits in [true, false] {
        for bank in &mut *banks {
            if let Err(why) = bank.book(client, stops_after_debits).await {
                bank.error = Some(why.message().to_owned());
                first.get_or_insert(why);
            }
        }
    }
    first
}

fn awaits_file(date: &str) -> Failure {
    let what = format!(
        "an adapter cannot list all lost payments, and its file of {date} is not complete yet"
    );
    Failure::coded("CARDS_WAITING", what)
        .with_hint("a day's file is due at 10:00 on the next day; run this command again then")
}
