//! Records a person's answer to a finding, and carries it out.

use std::collections::BTreeSet;

use app::exit::Failure;
use client::AccountId;

use super::books::{self, Books};
use super::report::Report;
use super::run::Run;
use super::{gaps, restore, senders};
use crate::day::Day;
use crate::mirror::{Mirror, each};
use crate::payouts::{Milestone, Standing};
use crate::profile::{Profile, Resolve};
use crate::register::{Action, Item, Known, Record, Share, Target};

pub enum Answer {
    /// The entry is these transfers, notified wires, payouts or orders, and the account takes the rest of its amount. Or it
    /// cancels out with one other entry.
    Is { with: Vec<String>, account: Option<AccountId> },
    /// The entry is a repeat, the posting needs no entry, the gap is accepted, or the payout will not be paid.
    Dismiss,
}

pub async fn settle(
    mirror: &Mirror,
    profile: &Profile,
    id: &str,
    answer: &Answer,
    resolve: Resolve<'_>,
) -> Result<Report, Failure> {
    // An entry's id begins with its day. One that was dismissed may be older than all that is open.
    let day = Day::parse(id).ok();
    let mut run = Run::start(mirror, profile, resolve, day, Report::default()).await?;
    loop {
        let books = run.read_books().await?;
        match answer {
            Answer::Is { with, account } => {
                Box::pin(explain(&mut run, books, id, with, *account)).await?;
            }
            Answer::Dismiss => Box::pin(dismiss(&mut run, &books, id)).await?,
        }
        if run.register.commit().await? {
            return Box::pin(run.finish(None)).await;
        }
    }
}

async fn explain(
    run: &mut Run<'_>,
    books: Books,
    id: &str,
    with: &[String],
    account: Option<AccountId>,
) -> Result<(), Failure> {
    let (mirror, known) = (run.mirror, &run.register.known);
    let dismissed = || known.items().find(|it| it.id == id && known.is_repeat(id));
    let item = known.open_items().find(|it| it.id == id).or_else(dismissed);
    let item = item.ok_or_else(|| not_listed("entry", id))?;
    if with.iter().any(|it| item.rivals().contains(it)) {
        let cause = format!("--with names an entry that {id} may repeat");
        return Err(
            refusal(cause).with_hint("use --dismiss if it does, and --account if it does not")
        );
    }
    if let ([other], None) = (with, account)
        && known.open_items().any(|it| it.id == other && it.amount == -item.amount)
    {
        let amount = item.amount;
        for (one, amount, other) in [(id, amount, other.as_str()), (other.as_str(), -amount, id)] {
            let share = Share { amount, target: Target::Posting(other.to_owned()) };
            run.register.known.decide_shares(one, vec![share]);
        }
        return Ok(());
    }
    let mut shares = named_shares(mirror, known, &books, &item, with).await?;
    // Banks take their charges out of a return.
    if let ([Share { amount, target: Target::Payout(_) }], None, 1..) =
        (&mut shares[..], account, item.amount)
    {
        *amount = item.amount.min(*amount);
    }
    let rest = item.amount - shares.iter().map(|it| it.amount).sum::<i128>();
    match account {
        _ if rest == 0 => {}
        Some(account) => {
            mirror.cluster.check_account(account).await?;
            if !with.iter().any(|it| restore::is_about_rows(it)) {
                check_no_payout(&books, &shares, -rest)?;
            }
            shares.push(Share { amount: rest, target: Target::Account(account.to_string()) });
        }
        None => {
            let [entry, named] =
                [item.amount, item.amount - rest].map(|it| mirror.currency.display(it));
            let cause = format!("{id} is {entry}, but what --with names is {named}");
            return Err(refusal(cause).with_hint("name the rest, or give it to an --account"));
        }
    }
    restore::mark_rows(mirror, (known, &books), &item, with, &shares).await?;
    if let (Some(sender), Some(account), []) = (item.looks.sender, account, with)
        && !run.rules.is_fallback(account)
    {
        senders::confirm(mirror, sender, account).await?;
    }
    run.register.known.decide_shares(id, shares);
    Ok(())
}

async fn named_shares(
    mirror: &Mirror,
    known: &Known,
    books: &Books,
    item: &Item<'_>,
    with: &[String],
) -> Result<Vec<Share>, Failure> {
    let mut shares = Vec::<Share>::new();
    for name in with.iter().filter(|it| !restore::is_about_rows(it)) {
        let postings = books.strays.iter().filter(|it| it.transfer == *name);
        let early = books::notified(known).into_iter().filter(|it| it.id == name);
        let mut found: Vec<_> = postings
            .map(|it| Share { amount: it.amount, target: Target::Posting(it.name()) })
            .chain(
                early.map(|it| Share { amount: it.amount, target: Target::Notified(name.clone()) }),
            )
            .collect();
        found.extend(payouts_of(mirror, name, item).await?);
        if found.is_empty()
            || found.iter().any(|new| shares.iter().any(|old| old.target == new.target))
        {
            return Err(refusal(format!(
                "--with: `{name}` is named twice, or is no transfer, notified wire, payout or order that waits for an entry"
            )));
        }
        shares.append(&mut found);
    }
    Ok(shares)
}

/// Fails if a debit could pay an open payout, whose money would then be taken twice.
fn check_no_payout(books: &Books, named: &[Share], debit: i128) -> Result<(), Failure> {
    let is_named = |reference: &str| {
        named.iter().any(|it| matches!(&it.target, Target::Payout(own) if own == reference))
    };
    let open = books.payouts.values().filter(|it| it.is_open() && !is_named(it.reference()));
    let Some(found) = open.filter(|it| it.amount() <= debit).max_by_key(|it| it.amount()) else {
        return Ok(());
    };
    let (row, reference) = (spreadsheet::shown(&found.payout.terms.id), found.reference());
    let cause = format!("the debit may pay open payouts, such as `{row}` ({reference})");
    Err(refusal(cause).with_hint("name each one that it pays with --with, or add --with no-payout"))
}

/// An order stands for those of its payouts that were not released.
async fn payouts_of(
    mirror: &Mirror,
    reference: &str,
    item: &Item<'_>,
) -> Result<Vec<Share>, Failure> {
    let all = Standing::read_all(mirror, reference).await?;
    let named = all.iter().filter(|it| it.reference() == reference || !it.is_released());
    let shares = named.filter(|it| it.is_free_for(item.id, item.amount)).map(|it| Share {
        amount: item.amount.signum() * it.amount(),
        target: Target::Payout(it.reference().to_owned()),
    });
    Ok(shares.collect())
}

async fn dismiss(run: &mut Run<'_>, books: &Books, id: &str) -> Result<(), Failure> {
    let (mirror, known) = (run.mirror, &run.register.known);
    if let Some(last) = restore::last_day(known).filter(|_| id == restore::ID) {
        return restore::confirm(mirror, &mut run.register, last);
    }
    let item = known.open_items().find(|it| it.id == id);
    if let Some(item) = item {
        if item.rivals().is_empty() {
            let cause = format!("{id} is in the bank's balance, so it cannot be dismissed");
            return Err(
                refusal(cause).with_hint("book it with --account, or say with --with what it is")
            );
        }
        let amount = item.amount;
        run.register.known.decide(id, amount, Action::Repeat);
        return Ok(());
    }
    let payouts: Vec<_> = books.named(id).into_iter().filter(|it| it.is_open()).collect();
    if let Some(paid) = payouts.iter().find(|it| it.paid_ahead() != 0) {
        let cause = format!(
            "payout {} is posted, because the bank has reported it as paid",
            paid.payout.terms.id
        );
        return Err(refusal(cause).with_hint("settle its debit with --with"));
    }
    if let Some(first) = payouts.first() {
        let order = books.named(&first.payout.order).into_iter().filter(|it| it.is_open());
        let amounts =
            payouts.iter().map(|it| it.amount()).chain([order.map(Standing::amount).sum()]);
        let amounts: BTreeSet<_> = amounts.collect();
        let mut debits = known.open_items().filter(|it| it.movement.days.1 >= first.earliest);
        if let Some(debit) = debits.find(|it| amounts.contains(&-it.amount)) {
            let cause = format!("the debit {} may pay {id}", debit.id);
            return Err(refusal(cause).with_hint("settle that debit first"));
        }
    }
    let all = Standing::read_all(mirror, id).await?;
    let released: Vec<_> = all.iter().filter(|it| it.is_released()).collect();
    each(&released, async |it| Milestone::Dismissed.reach(mirror, it.reference()).await).await?;
    for it in &payouts {
        if let Some(why) = it.release(mirror).await?.obstacle {
            return Err(refusal(why));
        }
        run.report.payouts_released += 1;
    }
    let is_listed = books.strays.iter().any(|it| it.transfer == id)
        || books::notified(known).iter().any(|it| it.id == id)
        || known.unsettled().any(|it| it.reference == id && it.item.is_none())
        || gaps::find(&run.register, mirror.currency).iter().any(|it| it.id == id);
    if is_listed {
        run.register.known.add(Record::Dismissed { id: id.to_owned() });
    } else if payouts.is_empty() && released.is_empty() {
        return Err(not_listed("finding", id));
    }
    Ok(())
}

fn not_listed(what: &str, id: &str) -> Failure {
    refusal(format!("no open {what} has the id `{}`", spreadsheet::shown(id)))
        .with_hint("it may be settled already; `paycore bank reconcile` lists what is open")
}

pub(super) fn refusal(cause: String) -> Failure {
    Failure::coded("INVALID_FIELD", cause)
}
