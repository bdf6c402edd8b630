//! Makes an order's file appear, and only once unless the user asks for it again.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use app::exit::Failure;
use serde::Serialize;
use tempfile::NamedTempFile;

use super::order::{Milestone, Order};
use super::pain001;
use super::standing::Standing;
use crate::mirror::{Mirror, damaged, each};
use crate::register::{Known, Record, Register};

#[derive(Debug, Serialize)]
pub struct WrittenFile {
    pub path: String,
    pub payouts: usize,
    pub amount: i128,
}

pub(super) enum Delivery {
    Written(WrittenFile),
    /// An earlier run wrote it.
    Earlier,
    /// Another run wrote it into this folder, and has not recorded that.
    Found(String),
    /// Another run began to write it, and neither the draft nor the file is here. It may have been sent.
    Interrupted,
    Withheld(&'static str),
}

pub(super) async fn deliver(
    mirror: &Mirror,
    register: &mut Register<'_>,
    name: &str,
    folder: &Path,
    rewrites: bool,
) -> Result<Delivery, Failure> {
    if !rewrites && Milestone::Written.is_reached(mirror, name).await? {
        return Ok(Delivery::Earlier);
    }
    let order: Order = mirror.need(name).await?;
    let payouts = order.claim(mirror).await?;
    let payouts = each(payouts, async |it| Standing::read(mirror, &order, it).await).await?;
    // The earlier form of an order was listed just before its file appeared.
    let may_have_appeared = order.is_sepa.is_none() && register.known.orders.contains_key(name);
    let may_be_sent = may_have_appeared || mirror.has(&begun(name)).await?;
    if payouts.iter().any(|it| !it.is_held() || it.hold().remaining != it.amount()) {
        return Ok(Delivery::Withheld("some of its holds have ended"));
    } else if Milestone::Received.is_reached(mirror, name).await?
        || Milestone::Accepted.is_reached(mirror, name).await?
    {
        return Ok(Delivery::Withheld("the bank has it"));
    } else if may_be_sent && may_be_at_bank(&register.known, &payouts) {
        return Ok(Delivery::Withheld("an entry that is not settled may pay or return it"));
    }
    list(register, name, &order).await?;

    let payments = payouts.iter().map(|it| Some((&it.payout, it.payout.terms.details(it.hold())?)));
    let payments = payments.collect::<Option<Vec<_>>>().ok_or_else(|| damaged(name))?;
    let xml = pain001::write(name, &order, &payments, mirror.currency);
    let path = folder.join(format!("{name}.xml"));
    let failed = |why: io::Error| {
        Failure::io(folder.display(), &why)
            .with_hint("the money stays held; run the same command again")
    };
    let draft = draft(folder, &xml).map_err(failed)?;
    let own = draft.path().file_name().unwrap_or_default().to_string_lossy().into_owned();
    // The runs agree on one draft, and only one of them can rename it.
    let agreed =
        if may_have_appeared { None } else { Some(mirror.agree(&begun(name), own.clone()).await?) };
    let chosen = if rewrites { Some(own) } else { agreed.filter(|it| !it.contains('/')) };
    let is_written = chosen.map_or(Ok(false), |it| publish(folder, &it, &path)).map_err(failed)?;
    if !is_written && !fs::read(&path).is_ok_and(|it| it == xml.as_bytes()) {
        return Ok(Delivery::Interrupted);
    }
    Milestone::Written.reach(mirror, name).await?;
    let (path, amount) = (path.display().to_string(), payouts.iter().map(Standing::amount).sum());
    Ok(if is_written {
        Delivery::Written(WrittenFile { path, payouts: payouts.len(), amount })
    } else {
        Delivery::Found(path)
    })
}

fn begun(order: &str) -> String {
    format!("{order}/begun")
}

fn may_be_at_bank(known: &Known, payouts: &[Standing]) -> bool {
    let amounts: BTreeSet<_> = payouts.iter().map(Standing::amount).collect();
    known.open_items().any(|item| {
        payouts.first().is_some_and(|it| item.movement.days.1 >= it.earliest)
            && (amounts.contains(&item.amount)
                || amounts.first().is_some_and(|it| -item.amount >= *it))
    })
}

/// Tells the reconciliation about an order.
pub(super) async fn list(
    register: &mut Register<'_>,
    name: &str,
    order: &Order,
) -> Result<(), Failure> {
    let listed = register.update(|known| {
        if !known.orders.contains_key(name) {
            known.add(Record::Ordered { order: name.to_owned(), date: order.date });
        }
    });
    listed.await
}

/// The file under a temporary name, so that it appears whole or not at all.
fn draft(folder: &Path, xml: &str) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new_in(folder)?;
    file.write_all(xml.as_bytes())?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Returns false if the draft is not in the folder, as when another run has renamed it.
fn publish(folder: &Path, draft: &str, path: &Path) -> io::Result<bool> {
    match fs::rename(folder.join(draft), path) {
        Err(why) if why.kind() == io::ErrorKind::NotFound => Ok(false),
        renamed => renamed.and_then(|()| File::open(folder)?.sync_all()).map(|()| true),
    }
}
