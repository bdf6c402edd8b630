//! Holds the money of a table's payouts, puts the new ones into a payment order, and writes its file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use app::exit::Failure;
use client::{Error, HoldState, Request, ValueDate};
use serde::Serialize;

use super::order::{ORDER_PREFIX, Order, PAYOUT_PREFIX, Party, Payout, Terms, reference};
use super::pain001;
use super::rows::{PayoutTable, Row, locate};
use super::settlement::ATTEMPTS_MAX;
use crate::day::Day;
use crate::mirror::{Mirror, damaged, each, is_final};
use crate::profile::{PayoutFormat, Profile};
use crate::register::{Record, Register};

/// The longest that the ledger allows: only the bank's answer should end the hold.
const HOLD_TIME: Duration = Duration::from_hours(400 * 24);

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
    /// Orders that were not written, because not all of their money is still held.
    pub withheld: Vec<String>,
    pub payouts: Vec<PayoutLine>,
}

#[derive(Debug, Serialize)]
pub struct WrittenFile {
    pub path: String,
    pub payouts: usize,
    pub amount: i128,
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
    let debtor = Party::new(&profile.holder, &profile.number, &profile.bic).map_err(|why| {
        Failure::config(format!("the profile's `holder`, `number` or `bic`: {why}"))
    })?;
    let date = filing.date.map_or(mirror.today(), Day::from);
    mirror.check_date("--date", date)?;
    let writable =
        fs::create_dir_all(filing.folder).and_then(|()| tempfile::tempfile_in(filing.folder));
    writable.map_err(|why| Failure::io(filing.folder.display(), &why))?;
    let reference_of = |row: &Row| reference(mirror, PAYOUT_PREFIX, &row.terms.id);
    let find = async |row: &Row| match Payout::find(mirror, &reference_of(row)).await? {
        Some(payout) if payout.terms != row.terms => {
            Err(locate(&table.name, row.number, changed(&payout.terms, mirror)))
        }
        found => Ok(found),
    };
    let filed = each(&table.rows, find).await?;
    let new: Vec<_> =
        table.rows.iter().zip(filed).filter(|(_, it)| it.is_none()).map(|(row, _)| row).collect();
    let payers: BTreeMap<_, _> = new.iter().map(|row| (row.payer, row.number)).collect();
    each(payers, async |(payer, row)| {
        mirror.check_account(payer).await.map_err(|why| locate(&table.name, row, why))
    })
    .await?;

    // One at a time, so that the first rows are paid if the money does not reach.
    let (mut held, mut errors) = (Vec::new(), BTreeMap::new());
    for row in new {
        match Box::pin(hold(mirror, &reference_of(row), &row.terms)).await? {
            Ok(payout) => held.push(payout),
            Err(why) => drop(errors.insert(row.number, why)),
        }
    }
    if !held.is_empty() {
        create_order(mirror, held, profile.payout_format, debtor, date).await?;
    }

    let filed = each(&table.rows, find).await?;
    let mut report = PayoutReport::default();
    for name in filed.iter().flatten().map(|payout| &payout.order).collect::<BTreeSet<_>>() {
        if filing.rewrites || mirror.get::<bool>(&format!("{name}/written")).await?.is_none() {
            match Box::pin(write_order(mirror, name, filing)).await? {
                Some(file) => report.files.push(file),
                None => report.withheld.push(name.clone()),
            }
        }
    }
    let payouts = each(table.rows.iter().zip(filed), async |(row, payout)| {
        let state = match &payout {
            Some(payout) => payout.state(mirror).await?,
            None => "failed",
        };
        let error = errors.get(&row.number).filter(|_| payout.is_none()).cloned();
        let (order, hold) = payout.map(|payout| (payout.order, payout.hold)).unzip();
        let (id, amount) = (row.terms.id.clone(), row.terms.amount);
        Ok(PayoutLine { id, reference: reference_of(row), amount, state, order, hold, error })
    });
    Ok(PayoutReport { payouts: payouts.await?, ..report })
}

fn changed(Terms { id, payer, amount, payee, memo }: &Terms, mirror: &Mirror) -> Failure {
    let (amount, Party { name, account, .. }) = (mirror.currency.display(*amount), payee);
    let cause = format!(
        "the id `{id}` already pays {amount} from {payer} to {name}, {account}, with the memo `{memo}`"
    );
    Failure::coded("KEY_REUSED", cause)
        .with_hint("restore or remove the row; a new id would make a second payment")
}

/// The payout, still without an order, or why its money is not held.
async fn hold(
    mirror: &Mirror,
    reference: &str,
    wanted: &Terms,
) -> Result<Result<Payout, String>, Failure> {
    for attempt in 0..ATTEMPTS_MAX {
        let name = format!("{reference}/terms/{attempt}");
        let terms = mirror.agree(&name, wanted.clone()).await?;
        let payer = terms.payer.parse().map_err(|_| damaged(&name))?;
        let mut payout = Payout {
            reference: reference.to_owned(),
            terms,
            hold: String::new(),
            order: String::new(),
        };
        let request =
            Request::place_hold(payer, mirror.id, mirror.money(payout.terms.amount)?, HOLD_TIME);
        match mirror.client.send(&payout.label(request, "Payout").with_key(mirror.key(&name))).await
        {
            Ok(_) if payout.terms != *wanted => {
                return Ok(Err(changed(&payout.terms, mirror).message().to_owned()));
            }
            Ok(posted) => {
                payout.hold = posted.hold.ok_or(Error::Unreadable("hold"))?.to_string();
                let has_ended =
                    posted.replayed && payout.read_hold(mirror).await?.state != HoldState::Active;
                return Ok(if has_ended {
                    Err("its hold has ended; give it a new id".to_owned())
                } else {
                    Ok(payout)
                });
            }
            Err(why @ Error::Rejected { replayed: true, .. }) if is_final(&why) => {}
            Err(why) => return mirror.explain(why).map(Err),
        }
    }
    Ok(Err(format!("its hold was rejected {ATTEMPTS_MAX} times; give it a new id")))
}

async fn create_order(
    mirror: &Mirror,
    mut held: Vec<Payout>,
    format: PayoutFormat,
    debtor: Party,
    date: Day,
) -> Result<(), Failure> {
    let members: String = held.iter().map(|payout| payout.reference.as_str()).collect();
    let name = reference(mirror, ORDER_PREFIX, &members);
    held.iter_mut().for_each(|payout| payout.order.clone_from(&name));
    let created = jiff::Timestamp::from_second((mirror.now.0 / 1_000).cast_signed());
    let created = created.map_err(|_| damaged("the time"))?.to_string();
    let order = Order { format, created, date, debtor, candidates: mirror.put_blob(&held).await? };
    mirror.agree(&name, order).await?.claim(mirror).await.map(drop)
}

async fn write_order(
    mirror: &Mirror,
    name: &str,
    filing: &Filing<'_>,
) -> Result<Option<WrittenFile>, Failure> {
    let order: Order = mirror.need(name).await?;
    let payouts = order.claim(mirror).await?;
    let holds = each(&payouts, async |payout| payout.read_hold(mirror).await).await?;
    // Either the bank has the file already, or it would pay money that is no longer held.
    if holds.iter().any(|hold| hold.remaining != hold.amount || hold.state != HoldState::Active) {
        return Ok(None);
    }
    let record = Record::Ordered { order: name.to_owned(), date: order.date };
    Register::open(mirror, ValueDate::MAX.into())
        .await?
        .update(|known| known.add(record.clone()))
        .await?;
    let xml = pain001::write(name, &order, &payouts, mirror.currency);
    let path = save(filing.folder, name, &xml).map_err(|why| {
        Failure::io(filing.folder.display(), &why)
            .with_hint("the money stays held; run the same command again")
    })?;
    mirror.put(&format!("{name}/written"), &true).await?;
    let amount = payouts.iter().map(|payout| payout.terms.amount).sum();
    Ok(Some(WrittenFile { path: path.display().to_string(), payouts: payouts.len(), amount }))
}

/// The file appears whole or not at all, also when two runs write it.
fn save(folder: &Path, name: &str, xml: &str) -> io::Result<PathBuf> {
    let (path, mut file) =
        (folder.join(format!("{name}.xml")), tempfile::NamedTempFile::new_in(folder)?);
    file.write_all(xml.as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(&path)?;
    File::open(folder)?.sync_all()?;
    Ok(path)
}
