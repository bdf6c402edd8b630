//! Holds the money of a table's new payouts, and puts them into payment orders.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use app::exit::Failure;
use client::{ValueDate, WireReference};
use serde::Serialize;

use super::delivery::{self, Delivery, WrittenFile};
use super::order::{Milestone, Order, Payout};
use super::party::{Party, check_text};
use super::rows::{PayoutTable, Row, locate};
use super::standing::{Standing, is_marked_as_paid, mark_as_waiting};
use super::{holding, references, remittance, sepa};
use crate::day::Day;
use crate::mirror::{Mirror, damaged, each};
use crate::profile::{PayoutFormat, Profile};
use crate::register::Register;
use crate::wording::Wording;

/// Of the bad rows of a table, so many are shown.
const FAULTS_MAX: usize = 20;
const SEPA_CENTS_MAX: i128 = 99_999_999_999;

pub struct Filing<'a> {
    pub folder: &'a Path,
    /// The requested execution date. The default is today.
    pub date: Option<ValueDate>,
    /// Whether to write files again that were written before.
    pub rewrites: bool,
}

#[derive(Debug, Default, Serialize)]
pub struct PayoutReport {
    pub files: Vec<WrittenFile>,
    /// Orders that were not written, because the bank has them or not all of their money is still held.
    pub withheld: Vec<String>,
    /// Orders whose file an interrupted run may have written. Only `--rewrite` writes them.
    pub interrupted: Vec<String>,
    pub payouts: Vec<PayoutLine>,
    pub warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct PayoutLine {
    pub id: String,
    pub reference: String,
    pub amount: i128,
    pub state: &'static str,
    pub order: Option<String>,
    pub hold: Option<String>,
    pub error: Option<String>,
}

pub async fn pay_out(
    mirror: &Mirror,
    profile: &Profile,
    table: &PayoutTable,
    filing: &Filing<'_>,
) -> Result<PayoutReport, Failure> {
    let debtor =
        Party::new(&profile.holder, &profile.number, &profile.bic, profile.address.clone());
    debtor.check().map_err(|why| {
        Failure::config(format!("the profile's `holder`, `number`, `bic` or `address`: {why}"))
    })?;
    let date = filing.date.map_or(mirror.today(), Day::from);
    mirror.check_date("--date", date)?;
    let writable =
        fs::create_dir_all(filing.folder).and_then(|()| tempfile::tempfile_in(filing.folder));
    writable.map_err(|why| Failure::io(filing.folder.display(), &why))?;
    let find = async |row: &Row| {
        holding::find(mirror, row).await.map_err(|why| locate(&table.name, row.number, why))
    };
    let mut filed = each(&table.rows, find).await?;
    let unfiled = table.rows.iter().zip(&filed).filter(|(_, it)| it.is_none());
    let new = each(unfiled, async |(row, _)| {
        Ok((!is_marked_as_paid(mirror, &row.reference).await?).then_some(row))
    });
    let new: Vec<_> = new.await?.into_iter().flatten().collect();

    let register = Register::enter(mirror, mirror.today()).await?;
    let (format, report, errors) =
        (profile.payout_format, PayoutReport::default(), BTreeMap::new());
    let mut filer = Filer { mirror, register, format, debtor, date, report, errors };
    let lost = filer.lost().await?;
    let is_stopped = !lost.is_empty() || filer.register.known.watch.lost.is_some();
    if is_stopped {
        Box::pin(filer.adopt(new, &lost)).await?;
    } else {
        filer.check(&table.name, &new).await?;
        Box::pin(filer.file(&new)).await?;
    }
    let late = table.rows.iter().zip(&mut filed).filter(|(_, it)| it.is_none());
    each(late, async |(row, it)| find(row).await.map(|found| *it = found)).await?;
    for order in filed.iter().flatten().map(|it| &it.order).collect::<BTreeSet<_>>() {
        Box::pin(filer.deliver(order, filing, is_stopped)).await?;
    }
    let lines =
        each(table.rows.iter().zip(filed), async |(row, payout)| filer.line(row, payout).await);
    Ok(PayoutReport { payouts: lines.await?, ..filer.report })
}

struct Filer<'a> {
    mirror: &'a Mirror,
    register: Register<'a>,
    format: PayoutFormat,
    debtor: Party,
    date: Day,
    report: PayoutReport,
    /// Why a row is in no order, by its number.
    errors: BTreeMap<u64, String>,
}

impl Filer<'_> {
    /// The references that the bank has, and the cluster had lost.
    async fn lost(&self) -> Result<BTreeSet<String>, Failure> {
        let lost = each(self.register.known.unsettled(), async |it| {
            let is_lost =
                it.item.is_some() || Payout::all(self.mirror, &it.reference).await?.is_none();
            Ok(is_lost.then(|| it.reference.clone()))
        });
        Ok(lost.await?.into_iter().flatten().collect())
    }

    /// Finds what would make a bank refuse the order. Only new rows are checked, since the others cannot be corrected.
    async fn check(&self, file: &str, rows: &[&Row]) -> Result<(), Failure> {
        let mirror = self.mirror;
        let faults = rows
            .iter()
            .filter_map(|row| Some(format!("row {}: {}", row.number, self.check_row(row).err()?)));
        let echoes = each(rows, async |row| self.check_echo(row).await).await?;
        let mut faults: Vec<_> =
            faults.chain(echoes.into_iter().flatten()).take(FAULTS_MAX).collect();
        // The bank's day may be behind ours.
        if !rows.is_empty() && self.date < mirror.today().plus(-1) {
            faults.push(format!("--date {} is in the past", self.date));
        }
        if !faults.is_empty() {
            let cause = format!("{file}, {}", faults.join("; "));
            return Err(
                Failure::coded("INVALID_FIELD", cause).with_hint("correct that; nothing was held")
            );
        }
        let payers: BTreeMap<_, _> = rows.iter().map(|row| (row.payer, row.number)).collect();
        let checks = each(payers, async |(payer, row)| {
            mirror.cluster.check_account(payer).await.map_err(|why| locate(file, row, why))
        });
        checks.await.map(drop)
    }

    /// A return repeats its payout's text, and may have no other mark. A customer's reference there would prove it that customer's wire.
    async fn check_echo(&self, row: &Row) -> Result<Option<String>, Failure> {
        let mut wording = Wording::default();
        wording.add([row.details.reference.as_str(), &row.details.memo]);
        for quoted in wording.references() {
            let time = quoted.opened_at();
            let opened = self.mirror.cluster.accounts_opened_at(time).await?;
            if opened
                .into_iter()
                .any(|id| id != row.payer && WireReference::new(id, time) == quoted)
            {
                let why = "is another customer's wire reference, who would get the money if it came back; remove it";
                return Ok(Some(format!("row {}: {quoted} {why}", row.number)));
            }
        }
        Ok(None)
    }

    fn check_row(&self, row: &Row) -> Result<(), String> {
        let payee = &row.details.payee;
        row.integrity.clone()?;
        payee.check()?;
        check_text("memo", &row.details.memo, 140)?;
        remittance::check(&row.details)?;
        let (to, needs_addresses) = (payee.country(), self.debtor.needs_addresses(payee));
        if needs_addresses && payee.address.is_none() {
            Err(format!("a payment to {to} needs the payee's address_town and address_country"))
        } else if needs_addresses && self.debtor.address.is_none() {
            Err(format!("a payment to {to} needs your own `address` in the profile"))
        } else if payee.has_qr_iban() && !matches!(self.mirror.currency.code(), "CHF" | "EUR") {
            Err("a QR-IBAN takes only CHF and EUR".to_owned())
        } else if self.is_sepa(row) && row.terms.amount > SEPA_CENTS_MAX {
            Err("a SEPA payment is at most 999999999.99".to_owned())
        } else if self.is_sepa(row) && !sepa::latin(&payee.name, 70).contains(char::is_alphanumeric)
        {
            Err("the name has no letter or digit that SEPA can carry".to_owned())
        } else {
            Ok(())
        }
    }

    /// SEPA payments get an order of their own, because a single other one would change the charges of all.
    async fn file(&mut self, rows: &[&Row]) -> Result<(), Failure> {
        let held = self.hold(rows).await?;
        let warnings: Vec<_> = held.iter().flat_map(|(row, _)| self.warnings(row)).collect();
        self.report.warnings.extend(warnings);
        let (sepa, others): (Vec<_>, Vec<_>) =
            held.into_iter().partition(|(row, _)| self.is_sepa(row));
        self.order(sepa, true, false).await?;
        self.order(others, false, false).await
    }

    /// Holds the money of the rows that the bank has already, and puts them back into orders without a file. Any other row
    /// could be in a lost order too, so it waits.
    async fn adopt(&mut self, mut rows: Vec<&Row>, lost: &BTreeSet<String>) -> Result<(), Failure> {
        while let Some(order) = self.lost_order(&rows, lost) {
            rows.retain(|row| !order.iter().any(|it| it.number == row.number));
            let held = self.hold(&order).await?;
            self.order(held, false, true).await?;
        }
        let (named, others): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| lost.contains(&row.reference));
        let held = self.hold(&named).await?;
        self.order(held, false, true).await?;
        each(&others, async |row| mark_as_waiting(self.mirror, &row.reference).await).await?;
        let first = lost.first().map_or("a restore", String::as_str);
        let why = format!("no new payout is made while `bank reconcile` lists {first}");
        self.errors.extend(others.into_iter().map(|row| (row.number, why.clone())));
        Ok(())
    }

    /// The first rows, if their references add up to that of a lost order.
    fn lost_order<'r>(&self, rows: &[&'r Row], lost: &BTreeSet<String>) -> Option<Vec<&'r Row>> {
        [None, Some(true), Some(false)].into_iter().find_map(|is_sepa| {
            let rows =
                rows.iter().copied().filter(|row| is_sepa.is_none_or(|it| it == self.is_sepa(row)));
            let mut orders =
                references::of_orders(self.mirror, rows.clone().map(|it| it.reference.as_str()));
            Some(rows.clone().take(orders.position(|it| lost.contains(&it))? + 1).collect())
        })
    }

    /// One at a time, so that the first rows are paid if the money does not reach.
    async fn hold<'r>(&mut self, rows: &[&'r Row]) -> Result<Vec<(&'r Row, Payout)>, Failure> {
        let mut held = Vec::new();
        for &row in rows {
            match Box::pin(holding::hold(self.mirror, row)).await? {
                Ok(payout) => held.push((row, payout)),
                Err(why) => drop(self.errors.insert(row.number, why)),
            }
        }
        Ok(held)
    }

    async fn order(
        &mut self,
        held: Vec<(&Row, Payout)>,
        is_sepa: bool,
        is_at_bank: bool,
    ) -> Result<(), Failure> {
        let mirror = self.mirror;
        let members = held.iter().map(|(row, _)| row.reference.as_str());
        let Some(name) = references::of_orders(mirror, members).last() else { return Ok(()) };
        let payouts: Vec<_> =
            held.into_iter().map(|(_, it)| Payout { order: name.clone(), ..it }).collect();
        let created = jiff::Timestamp::from_second((mirror.now.0 / 1_000).cast_signed());
        let order = Order {
            format: self.format,
            created: created.map_err(|_| damaged("the time"))?.to_string(),
            date: self.date,
            debtor: self.debtor.clone(),
            candidates: mirror.put_blob(&payouts).await?,
            is_sepa: Some(is_sepa),
        };
        if is_at_bank {
            Milestone::Accepted.reach(mirror, &name).await?;
            Milestone::Written.reach(mirror, &name).await?;
            self.report.warnings.push(format!(
                "the bank has {name} already, so it gets no file; run `bank reconcile` again"
            ));
        }
        let order = mirror.agree(&name, order).await?;
        delivery::list(&mut self.register, &name, &order).await?;
        order.claim(mirror).await.map(drop)
    }

    fn is_sepa(&self, row: &Row) -> bool {
        let is_reachable = |it: &Party| it.has_iban() && sepa::has(it.country());
        self.mirror.currency.code() == "EUR"
            && is_reachable(&self.debtor)
            && is_reachable(&row.details.payee)
            && !remittance::is_qr_reference(&row.details.reference)
    }

    fn warnings(&self, row: &Row) -> Vec<String> {
        let (payee, mut all) = (&row.details.payee, Vec::new());
        if self.is_sepa(row) {
            for (field, text, chars_max) in
                [("name", &payee.name, 70), ("memo", &row.details.memo, 140)]
            {
                let latin = sepa::latin(text, chars_max);
                if latin != *text {
                    all.push(format!(
                        "the {field} has characters outside the SEPA set, and is sent as `{latin}`"
                    ));
                }
            }
        } else if self.mirror.currency.code() == "EUR" {
            all.push(
                "it is not a SEPA payment, so it goes into an order with shared charges".to_owned(),
            );
        }
        all.into_iter().map(|it| format!("row {}: {it}", row.number)).collect()
    }

    async fn deliver(
        &mut self,
        order: &str,
        filing: &Filing<'_>,
        is_stopped: bool,
    ) -> Result<(), Failure> {
        let delivery = if !is_stopped {
            delivery::deliver(
                self.mirror,
                &mut self.register,
                order,
                filing.folder,
                filing.rewrites,
            )
            .await?
        } else if filing.rewrites || !Milestone::Written.is_reached(self.mirror, order).await? {
            Delivery::Withheld("`bank reconcile` lists a restore or an unknown payout")
        } else {
            Delivery::Earlier
        };
        let report = &mut self.report;
        match delivery {
            Delivery::Written(file) => report.files.push(file),
            Delivery::Earlier => {}
            Delivery::Found(path) => report
                .warnings
                .push(format!("an earlier run wrote {path}; send it unless you have")),
            Delivery::Interrupted => report.interrupted.push(order.to_owned()),
            Delivery::Withheld(why) => {
                report.warnings.push(format!("{order} was not written, because {why}"));
                report.withheld.push(order.to_owned());
            }
        }
        Ok(())
    }

    async fn line(&self, row: &Row, payout: Option<Payout>) -> Result<PayoutLine, Failure> {
        let (id, amount) = (row.terms.id.clone(), row.terms.amount);
        let Some(payout) = payout else {
            let error = self.errors.get(&row.number).cloned();
            let state = if error.is_some() { "failed" } else { "paid" };
            return Ok(PayoutLine {
                id,
                reference: row.reference.clone(),
                amount,
                state,
                order: None,
                hold: None,
                error,
            });
        };
        let order: Order = self.mirror.need(&payout.order).await?;
        let standing = Standing::read(self.mirror, &order, payout).await?;
        let (state, Payout { reference, order, hold, .. }) = (standing.state(), standing.payout);
        Ok(PayoutLine {
            id,
            reference,
            amount,
            state,
            order: Some(order),
            hold: Some(hold),
            error: None,
        })
    }
}
