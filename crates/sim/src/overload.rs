//! Keeps the gateways full during the fault phase, and checks that every priority is still served.
//!
//! The flood and the probes name accounts that do not exist, so they take the whole way through the log and move no money. The run's
//! clients work beside them, and the usual checks require that their money arrives.

use std::time::Duration;

use futures::future::{join, join_all, join4};
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, HoldId, Key, OrderId, Request, Slot,
    TenantId,
};
use runtime::{Instant, simulated};
use wire::proto::v1::read_result::Result as Answer;
use wire::session::{Query, Read};
use wire::{Failure, Reply};

use crate::draw::Draw;
use crate::gateways::Gateways;
use crate::oracle::Oracle;
use crate::rng::Rng;

/// A flooded gateway's bound on requests in flight. Each priority then has a reserve of four.
pub(crate) const REQUESTS_IN_FLIGHT: usize = 128;

/// The flood offers a gateway three times that: so many callers, each with a batch of this size.
const CALLERS: usize = 6;
const BATCH: usize = 64;

const PROBE_EVERY: Duration = Duration::from_millis(20);
const PATIENCE: Duration = Duration::from_secs(1);

/// While a fault stalls a shard, a priority's own calls fill its reserve. So a probe may have this many streaks of refusals, and one more for
/// every two calls served. Without reserves, nearly every call that is served would be followed by a streak.
const STREAKS_FREE: u64 = 2;

/// Runs the flood and the probes, if the draw has them.
pub(crate) async fn run(
    seed: u64,
    draw: &Draw,
    gateways: &Gateways,
    oracle: &Oracle,
    accounts: &[AccountId],
    until: Duration,
) {
    if let Some(&account) = accounts.first().filter(|_| draw.is_overloaded) {
        let (gateways, oracle) = (gateways.clone(), oracle.clone());
        Overload { seed, gateways, oracle, account, until }.run().await;
    }
}

struct Overload {
    seed: u64,
    gateways: Gateways,
    oracle: Oracle,
    /// An account that exists.
    account: AccountId,
    until: Duration,
}

#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    served: u64,
    refused: u64,
    streaks: u64,
    is_in_streak: bool,
}

impl Tally {
    fn count(&mut self, is_served: bool, is_refused: bool) {
        self.served = self.served.saturating_add(is_served.into());
        self.refused = self.refused.saturating_add(is_refused.into());
        self.streaks = self.streaks.saturating_add((is_refused && !self.is_in_streak).into());
        self.is_in_streak = is_refused || self.is_in_streak && !is_served;
    }
}

impl Overload {
    async fn run(self) {
        let callers = self.gateways.ids().into_iter().flat_map(|id| [id; CALLERS]);
        let flood = join_all(callers.enumerate().map(|(caller, id)| self.flood(caller, id)));
        let order =
            |kind| move |bits| transfer(bits, OrderId::new(kind, bits, Slot::of(bits)).payee());
        let probes = join4(
            self.probe("finishing", |bits| Command::Void { hold: HoldId::from_u128(bits) }),
            self.probe("merchant", order(AccountKind::Charge)),
            self.probe("payment", |bits| transfer(bits, self.account)),
            self.probe_views(),
        );
        let (flood, (finishing, merchant, payment, view)) = join(flood, probes).await;
        let (served, refused) = (
            flood.iter().map(|it| it.served).sum(),
            flood.iter().map(|it| it.refused).sum::<u64>(),
        );
        if refused > served {
            self.oracle.ended("overload", "shed");
        }
        let probes = [
            ("finishing", finishing),
            ("merchant", merchant),
            ("payment", payment),
            ("view", view),
            ("bulk", Tally { served, ..Tally::default() }),
        ];
        for (name, Tally { served, streaks, .. }) in probes {
            if served == 0 || streaks > STREAKS_FREE.saturating_add(served / 2) {
                let what = format!(
                    "overload: priority {name} had {served} requests served, and {streaks} streaks of refusals"
                );
                self.oracle.report_violation(what);
            }
        }
    }

    /// A gateway that is killed never answers.
    async fn send(&self, gateway: u64, requests: Vec<Request>, tally: &mut Tally) {
        let replies = simulated::timeout(PATIENCE, self.gateways.send(gateway, requests, PATIENCE));
        for reply in replies.await.flatten().iter().flatten() {
            tally.count(reply.answer().is_some(), *reply == Reply::Failure(Failure::Overloaded));
        }
    }

    async fn flood(&self, caller: usize, gateway: u64) -> Tally {
        let (mut rng, mut tally) =
            (Rng::of(self.seed, &format!("flood {caller}")), Tally::default());
        let envelope = OrderId::new(AccountKind::Envelope, 1 << 64, self.account.slot()).payee();
        while simulated::elapsed() < self.until {
            let batch = [(); BATCH].map(|()| request(&mut rng, |bits| transfer(bits, envelope)));
            self.send(gateway, batch.into(), &mut tally).await;
            simulated::sleep(Duration::from_millis(1)).await;
        }
        tally
    }

    async fn probe(&self, name: &str, command: impl Fn(u128) -> Command) -> Tally {
        let (mut rng, mut tally) = (Rng::of(self.seed, name), Tally::default());
        while simulated::elapsed() < self.until {
            let gateway = rng.pick(&self.gateways.ids()).expect("an overload has gateways");
            self.send(gateway, vec![request(&mut rng, &command)], &mut tally).await;
            simulated::sleep(PROBE_EVERY).await;
        }
        tally
    }

    async fn probe_views(&self) -> Tally {
        let (mut rng, mut tally) = (Rng::of(self.seed, "view"), Tally::default());
        while simulated::elapsed() < self.until {
            simulated::sleep(PROBE_EVERY).await;
            let gateway = rng.pick(&self.gateways.ids()).expect("an overload has gateways");
            let Some((life, api)) = self.gateways.services(gateway) else { continue };
            let read = Read::Plain(Query::Account { id: self.account, stale_ok: true });
            let reading = life.live(async move {
                let (grant, deadline) =
                    (api.access.grant(None, None).ok()?, Instant::now().checked_add(PATIENCE)?);
                api.reads.many(&grant, &[read], deadline).await.results.pop()
            });
            let Some(result) = simulated::timeout(PATIENCE, reading).await.flatten() else {
                continue;
            };
            let answer = result.into_message();
            let is_refused =
                matches!(&answer, Answer::Failed(it) if it.code == Failure::Overloaded.code());
            tally.count(matches!(answer, Answer::Account(_)), is_refused);
        }
        tally
    }
}

fn request(rng: &mut Rng, command: impl Fn(u128) -> Command) -> Request {
    // The form of a UUIDv7, which no internal account and no order has.
    let bits = 0x0192_0000_0000_7000_8000_0000_0000_0000 | u128::from(rng.draw() >> 2);
    let key = Key::from_digest(bits.to_be_bytes());
    Request { key, tenant: TenantId::default(), command: command(bits) }
}

fn transfer(debit: u128, credit: AccountId) -> Command {
    let amount = Amount::from_minor(1).expect("one fen is an amount");
    Command::Transfer {
        debit: AccountId::from_u128(debit),
        credit,
        amount,
        currency: Currency::CNY,
    }
}
