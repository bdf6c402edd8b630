//! Verifies the trickle: every order has ended, and every balance is what the payments leave.

use std::collections::BTreeMap;
use std::time::Instant;

use anyhow::{Context, bail, ensure};
use futures::{StreamExt, stream};
use wire::proto::v1;

use super::payment::{End, Kind, Payment, Stream};
use super::shop::Terms;
use crate::bench::flow::{BANKS_TAKE, LOOK_AGAIN};
use crate::bench::intents::OPENING;
use crate::bench::statements::{CONCURRENT, Reader, balances};
use crate::verify::{Check, Verdict};

/// What the trickle means for the checks of the whole cluster.
#[derive(Debug)]
pub(in crate::bench) struct Judged {
    /// The money that it added to each shard: in its accounts, or paid from them to the bank.
    pub(in crate::bench) by_shard: BTreeMap<u16, i128>,
    /// Its change of the coverage gap. `None` if the bank declined, since it may pay after all.
    pub(in crate::bench) gap: Option<i64>,
}

/// What a payment took from its wallet, in minor units.
#[derive(Clone, Copy, Debug)]
enum Taken {
    Paid { amount: i64, fee: i64 },
    Declined,
}

struct Checks {
    ended: Check,
    balanced: Check,
    judged: Judged,
    began: Instant,
}

/// Adds the findings to the verdict. Returns `None` if it is unknown where the money is.
pub(in crate::bench) async fn judge(
    streams: &[Stream],
    verdict: &mut Verdict,
) -> anyhow::Result<Option<Judged>> {
    let mut checks = Checks {
        ended: Check::of("every checkout and repayment of the trickle was completed"),
        balanced: Check::of("the trickle's wallets and merchants have what its payments leave"),
        judged: Judged { by_shard: BTreeMap::new(), gap: Some(0) },
        began: Instant::now(),
    };
    for of_shop in streams.chunk_by(|one, next| one.shop.is_own == next.shop.is_own) {
        checks.shop(of_shop).await?;
    }
    let Checks { ended, balanced, judged, .. } = checks;
    let is_known = ended.violations == 0;
    verdict.add(ended, |verdict| &mut verdict.undecided);
    verdict.add(balanced, |verdict| &mut verdict.wrong);
    Ok(is_known.then_some(judged))
}

impl Checks {
    async fn shop(&mut self, streams: &[Stream]) -> anyhow::Result<()> {
        let shop = &streams.first().context("a shop without payments")?.shop;
        let (reader, accounts, began) = (&Reader::to(&shop.gate)?, shop.accounts, self.began);
        let mut expected = vec![i64::try_from(OPENING)?; usize::try_from(accounts.accounts)?];
        let mut add = |account: u32, minor: i64| {
            if let Some(has) = usize::try_from(account).ok().and_then(|at| expected.get_mut(at)) {
                *has = has.saturating_add(minor);
            }
        };
        let payments = streams.iter().flat_map(|it| it.payments.iter().map(|one| (it.kind, one)));
        let reading =
            payments.filter(|(_, one)| !matches!(one.end, End::NotSent)).map(
                |(kind, one)| async move {
                    (kind, one.n, Box::pin(taken(reader, kind, one, began)).await)
                },
            );
        let mut reading = stream::iter(reading).buffer_unordered(CONCURRENT);
        while let Some((kind, n, taken)) = reading.next().await {
            let Terms { payer, merchant, .. } = Terms::of(n);
            self.ended.looked_at(1);
            match (kind, taken) {
                (_, Err(why)) => self.ended.broken(|| format!("{kind:?} {n}: {why:#}")),
                (_, Ok(Taken::Declined)) => self.judged.gap = None,
                (Kind::Checkout, Ok(Taken::Paid { amount, .. })) => {
                    add(payer, amount.saturating_neg());
                    add(merchant, amount);
                }
                (Kind::Repayment, Ok(Taken::Paid { amount, fee })) => {
                    let left = amount.saturating_add(fee);
                    add(payer, left.saturating_neg());
                    self.add(accounts.shard(payer), left);
                    self.judged.gap = self.judged.gap.map(|gap| gap.saturating_sub(fee));
                }
            }
        }
        if self.ended.violations > 0 {
            return Ok(());
        }
        let found = balances(reader, accounts, &expected).await;
        for ((number, expected), found) in (0..).zip(expected).zip(found) {
            self.add(accounts.shard(number), expected);
            self.balanced.looked_at(1);
            let id = accounts.account(number);
            match found {
                Some(found) if found == expected => {}
                Some(found) => self.balanced.broken(|| format!("{id} has {found}, not {expected}")),
                None => self.ended.broken(|| format!("{id} cannot be read")),
            }
        }
        Ok(())
    }

    fn add(&mut self, shard: u16, minor: i64) {
        let sum = self.judged.by_shard.entry(shard).or_default();
        *sum = sum.saturating_add(minor.into());
    }
}

/// Reads a payment's order, and waits for the bank's answer to a repayment.
async fn taken(
    reader: &Reader,
    kind: Kind,
    payment: &Payment,
    began: Instant,
) -> anyhow::Result<Taken> {
    let order = match &payment.end {
        End::Done { order, .. } => order,
        End::Failed(why) => bail!("{why}"),
        End::NotSent => bail!("it was not sent"),
    };
    let amount = i64::from(Terms::of(payment.n).amount);
    if kind == Kind::Checkout {
        let state = reader.charge(order).await?.context("the charge is missing")?.state();
        ensure!(state == v1::ChargeState::Settled, "{order} is {state:?}");
        return Ok(Taken::Paid { amount, fee: 0 });
    }
    loop {
        let found = reader.repayment(order).await?.context("the repayment is missing")?;
        match found.state() {
            v1::RepaymentState::Done => {
                return Ok(Taken::Paid { amount, fee: found.fee.map_or(0, |fee| fee.units_minor) });
            }
            v1::RepaymentState::Refunded => return Ok(Taken::Declined),
            state => ensure!(began.elapsed() < BANKS_TAKE, "{order} is still {state:?}"),
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}
