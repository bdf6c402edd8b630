//! The scenarios of a restored cluster: the list of its lost payments, and the fence against the old one.

use std::process::Stdio;

use futures::future::try_join_all;

use super::check::{Check, Cluster, Finding, List, Payment, Played, Recovery, Status, require};
use super::command::Unnamed;
use crate::wait::until;

/// The longest note that paycore sends.
const NOTE_CHARS_MAX: usize = 1_024;

/// The payments on each side of a recovery that races with them.
const RACERS: usize = 8;

/// Checks that a list has a payment once, as it was first sent.
fn check_listed(check: &Check<'_>, list: &List, payment: &Payment) -> Played {
    let reference = &payment.reference;
    let Some(listed) = list.find(payment) else {
        return Err(Finding::Fault(format!(
            "the list lacks {reference}, so a restored cluster would pay it again; list payouts and debits, on every page"
        )));
    };
    let times = list.payments.iter().filter(|it| it.reference == *reference).count();
    require!(times == 1, "the list has {reference} {times} times");
    let note = Some(&payment.note).filter(|note| *note != "-");
    for (field, is_same) in [
        ("card", listed.card == check.card),
        ("amount_minor", listed.amount_minor == payment.amount_minor),
        ("currency", listed.currency == check.args.currency),
        ("is_debit", listed.is_debit == payment.is_debit()),
        ("status", listed.status == Status::Paid),
        ("note", listed.note.as_ref() == note),
    ] {
        require!(
            is_same,
            "the list has another `{field}` for {reference} than its first request and its answer, so a restored cluster would book it wrongly"
        );
    }
    Ok(())
}

pub(super) async fn list(check: &Check<'_>) -> Played {
    let (cluster, foreign, first) = (Cluster::new(), Payment::payout(), Payment::payout());
    let note = "Az09-_".chars().cycle().take(NOTE_CHARS_MAX).collect();
    let payments = [
        first.debit(),
        Payment { note, ..Payment::payout() },
        Payment { note: "-".to_owned(), ..Payment::payout() },
        Payment::payout(),
        first.clone(),
    ];
    check.pay(&Cluster::new(), &foreign).await?;
    for payment in &payments {
        check.pay(&cluster, payment).await?;
    }
    check.send(&cluster, &Payment { note: "repeated".to_owned(), ..first.clone() }).await?;

    // A payment that arrived before the backup can still be made after it.
    let since_ms = first.valid_until_ms.saturating_sub(1);
    let list = check.recover(&Recovery { since_ms, limit: 2, ..Recovery::of(&cluster) }).await?;
    payments.iter().try_for_each(|payment| check_listed(check, &list, payment))?;
    require!(
        list.find(&foreign).is_none(),
        "the list has {}, which is another cluster's; list only the cluster that asks",
        foreign.reference
    );
    require!(
        list.complete_since_ms < first.valid_until_ms,
        "`complete_since_ms` is {}, which lies ahead; it is 0 unless the table was lost or pruned",
        list.complete_since_ms
    );

    let later = Payment::payout();
    check.pay(&cluster.at(list.epoch), &later).await?;
    let since_ms = later.valid_until_ms.saturating_add(1);
    let again = check.recover(&Recovery { since_ms, ..Recovery::of(&cluster) }).await?;
    require!(
        again.find(&later).is_some(),
        "the list lacks {}, whose epoch is above `known_epoch`; list such a payment whatever its time",
        later.reference
    );
    Ok(())
}

/// Checks that a cluster's payment is refused without a trace.
async fn check_fenced(check: &Check<'_>, old: &Cluster, payment: &Payment) -> Played {
    let (reference, status) = (&payment.reference, check.settle(old, payment).await?);
    require!(
        status == Status::Fenced,
        "{reference} of epoch {} got {} after a restore took a higher epoch, so the old cluster would go on paying; answer 409 with FENCED",
        old.epoch,
        status.name()
    );
    let kept = check.inquire(payment).await?;
    require!(
        kept == Status::NotFound,
        "{reference} is {} after it was FENCED, but the restored cluster may send that reference; a refusal must leave no record",
        kept.name()
    );
    Ok(())
}

pub(super) async fn fence(check: &Check<'_>) -> Played {
    let (old, payment) = (Cluster::new(), Payment::payout());
    let first = Recovery::of(&old);
    let (epoch, again) = (check.recover(&first).await?.epoch, check.recover(&first).await?.epoch);
    require!(epoch > 0, "a restore got the epoch 0, which the old cluster has");
    require!(
        epoch == again,
        "one restore got the epochs {epoch} and {again}, so it would fence itself; give a restore its epoch once"
    );
    check_fenced(check, &old, &payment).await?;
    check.pay(&old.at(epoch), &payment).await?;
    check.pay(&Cluster::new(), &Payment::payout()).await?;

    // The same backup is restored again, and knows nothing of the first restore.
    let second = check.recover(&Recovery::of(&old)).await?.epoch;
    require!(
        second > epoch,
        "a second restore got the epoch {second} after {epoch}; take one above the cluster's highest"
    );
    check_fenced(check, &old.at(epoch), &Payment::payout().debit()).await?;
    let outdated = check.connection.ask(&first.request(None)).await?;
    if outdated.status != 409 {
        return Err(outdated.fault("a later restore has replaced this one; answer 409 with FENCED"));
    }

    // The adapter has lost its table, and the backup remembers an epoch.
    let known = old.at(second.saturating_add(5));
    let third = check.recover(&Recovery::of(&known)).await?.epoch;
    require!(
        third > known.epoch,
        "a restore with `known_epoch` {} got the epoch {third}; take one above it",
        known.epoch
    );
    Ok(())
}

pub(super) async fn race(check: &Check<'_>) -> Played {
    let cluster = Cluster::new();
    let recovery = Recovery::of(&cluster);
    let [early, late] = [(); 2].map(|()| [(); RACERS].map(|()| Payment::payout()));
    let (before, list, after) = tokio::try_join!(
        try_join_all(early.iter().map(|payment| check.settle(&cluster, payment))),
        check.recover(&recovery),
        try_join_all(late.iter().map(|payment| check.settle(&cluster, payment))),
    )?;
    for (payment, status) in early.iter().zip(before).chain(late.iter().zip(after)) {
        require!(
            status != Status::Paid || list.find(payment).is_some(),
            "{} was neither listed nor refused; check the fence and store a payment in one transaction, before you call the bank",
            payment.reference
        );
    }
    Ok(())
}

/// The list must not call a payment paid that is not, nor leave out one that may still be made.
pub(super) async fn unfinished(check: &Check<'_>) -> Played {
    let (cluster, late) = (Cluster::new(), Payment::payout().expired());
    let card = check.token(&check.args.slow_card).await.ok();
    let slow = Payment { card, ..Payment::payout() };
    check.settle(&cluster, &late).await?;
    let sent = check.send(&cluster, &slow).await?;
    let list = check.recover(&Recovery::of(&cluster)).await?;
    let statuses = [check.inquire(&late).await?, check.inquire(&slow).await?];
    for (payment, status) in [&late, &slow].into_iter().zip(statuses) {
        let listed = list.find(payment).map_or(Status::Processing, |it| it.status);
        require!(
            listed == Status::Processing || listed == status,
            "the list has {} as {}, but it is {}, so a restored cluster would book it wrongly",
            payment.reference,
            listed.name(),
            status.name()
        );
    }
    require!(
        sent != Status::Processing || list.find(&slow).is_some(),
        "the list lacks {}, which was PROCESSING, so a restored cluster would pay it again; list a payment whatever its status",
        slow.reference
    );
    if statuses.last() == Some(&Status::Processing) {
        return Ok(());
    }
    let why =
        "no payment stayed PROCESSING; name a card that the bank pays slowly with --slow-card";
    Err(Finding::Untried(why.to_owned()))
}

pub(super) async fn unnamed(check: &Check<'_>) -> Played {
    match check.args.unnamed {
        Some(Unnamed::Fence) => {}
        Some(Unnamed::Skip) => return Ok(()),
        None => {
            let why = "pass --unnamed fence, after which this instance refuses clusters of release 0.5.0, or --unnamed skip if you never had one";
            return Err(Finding::Untried(why.to_owned()));
        }
    }
    let (cluster, payment) = (Cluster::new(), Payment::payout());
    let is_fenced_already = check.send_unnamed(&payment).await? == Status::Fenced;
    let list = check.recover(&Recovery { unnamed: true, ..Recovery::of(&cluster) }).await?;
    // After an earlier run, only that run's payment can be looked for.
    let is_listed =
        if is_fenced_already { !list.payments.is_empty() } else { list.find(&payment).is_some() };
    require!(
        is_listed,
        "the list lacks the payments without Paycore-Origin, so a restored cluster of release 0.5.0 would pay them again; list them if `unnamed` is true"
    );
    let status = check.send_unnamed(&Payment::payout()).await?;
    require!(
        status == Status::Fenced,
        "a payment without Paycore-Origin got {} after a recovery with `unnamed`, so an old cluster of release 0.5.0 would go on paying",
        status.name()
    );
    Ok(())
}

pub(super) async fn restart(check: &Check<'_>) -> Played {
    let Some(command) = &check.args.restart else {
        let why = "pass --restart COMMAND, to test that the payments and the fence outlast a crash";
        return Err(Finding::Untried(why.to_owned()));
    };
    let (cluster, payment) = (Cluster::new(), Payment::payout());
    let recovery = Recovery::of(&cluster);
    check.pay(&cluster, &payment).await?;
    check.recover(&recovery).await?;

    run(command).await.map_err(|why| Finding::Unplayable(format!("--restart: {why:#}")))?;
    let status = until("the adapter", async || Ok(check.inquire(&payment).await.ok())).await;
    let status = status.map_err(|why| Finding::Unplayable(format!("after --restart: {why}")))?;
    require!(
        status == Status::Paid,
        "{} was PAID, and is {} after a restart, so a repeat would pay it again; keep the table on disk",
        payment.reference,
        status.name()
    );
    let status = check.settle(&cluster, &Payment::payout()).await?;
    require!(
        status == Status::Fenced,
        "an old epoch's payment got {} after a restart; keep the epochs on disk",
        status.name()
    );
    check_listed(check, &check.recover(&recovery).await?, &payment)
}

/// The restarted adapter inherits the command's output, which must not be the report's.
async fn run(command: &str) -> anyhow::Result<()> {
    let mut shell = tokio::process::Command::new("sh");
    shell.args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let ended =
        tokio::time::timeout(crate::wait::WAIT_MAX, shell.kill_on_drop(true).status()).await;
    let status = ended
        .map_err(|_| anyhow::anyhow!("it has not ended; start the adapter in the background"))??;
    anyhow::ensure!(status.success(), "it has ended with {status}");
    Ok(())
}
