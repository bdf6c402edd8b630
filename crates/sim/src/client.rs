//! The simulated clients. Each runs one workload operation after another, and retries until it gets
//! an outcome.

mod annotations;
mod appeals;
mod cards;
mod codes;
mod credit;
mod customer_sessions;
mod directed;
mod envelopes;
mod files;
mod freezes;
mod identities;
mod passwords;
mod payroll;
mod products;
mod refunds;
mod rules;
mod service_orders;
mod settings;
mod signatures;
mod transactions;
mod views;
mod wallets;
mod zones;

use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use ledger::{
    Account, AccountId, Amount, Command, HoldId, Key, Leg, Outcome, Request, TenantId, codec,
};
use runtime::simulated;
use wire::Reply;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{AccountQuestion, OutcomeQuestion};

use crate::accounts::{self, OPENING};
use crate::draw::Draw;
use crate::lasting::PAYMENT_MAX;
use crate::oracle::{AccountRead, Floor, Oracle};
use crate::session::Session;
use crate::work::Work;

/// The number of requests that are repeated together at the end of a run.
const AGAIN: usize = 64;

/// The size of each client's range of hold and order numbers.
const HOLDS_MAX: u64 = 1_000_000;

/// The number of posted transfers from which one is chosen for a reversal.
const UNDONE_OF: usize = 40;

/// The usual skew of a client's clock: a little less than what makes a key early.
const KEY_AHEAD_MS: u64 = 8 * 60 * 1_000;

pub(crate) struct Client {
    session: Session,
    draw: Draw,
    accounts: Arc<Vec<AccountId>>,
    /// The number of requests so far.
    asked: u64,
    /// Measured only under a lasting fault.
    pub(crate) longest_payment: Duration,
}

impl Client {
    pub(crate) fn new(session: Session, draw: Draw, accounts: Arc<Vec<AccountId>>) -> Self {
        Self { session, draw, accounts, asked: 0, longest_payment: Duration::ZERO }
    }

    pub(crate) async fn open(&mut self) {
        let named = (0_u128..).zip(self.accounts.iter());
        let opening = named.map(|(n, account)| request(u128::MAX ^ n, accounts::open(*account)));
        let outcomes = self.session.ask_all(opening.collect()).await;
        for (account, outcome) in self.accounts.iter().zip(outcomes) {
            if outcome.is_err() {
                self.oracle()
                    .report_violation(format!("account {account:?} was not opened: {outcome:?}"));
            }
        }
    }

    /// Makes cross-shard payments until `until`, and expects each to become final in time.
    async fn pay_promptly(&mut self, until: Duration) {
        let shards = self.session.cluster.plan.shards;
        while simulated::elapsed() < until {
            let (leg, began) = (self.leg(), simulated::elapsed());
            let (from, to) = (shards.shard(leg.debit.slot()), shards.shard(leg.credit.slot()));
            if from != to {
                let request = self.request(accounts::transfer(leg));
                let _remembered = self.session.ask(request).await;
                let took = simulated::elapsed().saturating_sub(began);
                self.longest_payment = self.longest_payment.max(took);
                self.expect(took <= PAYMENT_MAX, || {
                    format!(
                        "progress: a payment from shard {from} to {to} at {began:?} took {took:?}"
                    )
                });
                simulated::sleep(self.session.rng.time(0, 250)).await;
            }
        }
    }

    /// Runs random workloads until `until`.
    pub(crate) async fn work(&mut self, until: Duration) {
        if self.draw.lasting.is_some() {
            return self.pay_promptly(until).await;
        }
        while simulated::elapsed() < until {
            match Work::pick(&self.draw.work, &mut self.session.rng) {
                Work::Transfer => self.transfer().await,
                Work::Credit => self.borrow().await,
                Work::Hot => self.pay_one().await,
                Work::Storm => self.storm().await,
                Work::Hold => self.hold().await,
                Work::Read => self.read().await,
                Work::Multi => self.multi().await,
                Work::Reverse => self.reverse().await,
                Work::Envelope => self.envelope().await,
                Work::Charge => self.charge().await,
                Work::Repayment => self.repayment().await,
                Work::Payment => self.pay_within_limits().await,
                Work::Offer => self.offer().await,
                Work::Denial => self.deny().await,
                Work::Autopay => self.autopay().await,
                Work::Endpoint => self.endpoint().await,
                Work::TopUp => self.top_up().await,
                Work::Withdrawal => self.withdraw().await,
                Work::CardRepayment => self.repay_by_card().await,
                Work::Directed => self.directed_envelope().await,
                Work::StaticCode => self.pay_by_static_code().await,
                Work::Fee => self.charge_with_fee().await,
                Work::Late => self.pay_late().await,
                Work::Suspense => self.pay_unrequested().await,
                Work::Settlement => self.settle_day().await,
                Work::Freeze => self.freeze().await,
                Work::Payroll => self.payroll().await,
                Work::PaymentCode => self.collect_by_code().await,
                Work::Password => self.password_and_wallet().await,
                Work::Reminder => self.remind().await,
                Work::Settings => self.change_settings().await,
                Work::Expiry => self.brief_envelope().await,
                Work::CardEnvelope => self.envelope_by_card().await,
                Work::Unclaimed => self.unclaimed_share().await,
                Work::Owner => self.pay_as_one_owner().await,
                Work::Risk => self.wait_for_verdict().await,
                Work::BillAutopay => self.autopay_by_bill().await,
                Work::Annotation => self.annotated_transfer().await,
                Work::ServiceOrder => self.service_orders().await,
                Work::Transaction => Box::pin(self.transact()).await,
                Work::Flexible => Box::pin(self.transact_flexibly()).await,
                Work::Session => Box::pin(self.race_session()).await,
                Work::Rules => Box::pin(self.race_rules()).await,
                Work::Appeal => self.appeal_against_freeze().await,
            }
            let pause = self.session.rng.time(0, 250);
            simulated::sleep(pause).await;
        }
    }

    /// Repeats every request of the run. The outcomes must be the same.
    pub(crate) async fn ask_again(&mut self) {
        let promises = self.oracle().promises();
        let requests: Vec<Request> = promises
            .into_iter()
            .flatten()
            .filter(|promise| !promise.is_given_up)
            .map(|promise| promise.request)
            .collect();
        for some in requests.chunks(AGAIN) {
            let _compared = self.session.ask_all(some.to_vec()).await;
        }
    }

    /// Checks that no abandoned request has an outcome.
    pub(crate) async fn look_for_given_up(&mut self) {
        let promises = self.oracle().promises();
        for promise in promises.into_iter().flatten().filter(|promise| promise.is_given_up) {
            let key = promise.request.scoped_key();
            let told = loop {
                if let Some(told) = self.what_became_of(&promise.request).await {
                    break told;
                }
            };
            if let Some(reply) = told {
                let what =
                    format!("A4: {key:?} was reported as not done, but has the outcome {reply:?}");
                self.oracle().report_violation(what);
            }
        }
    }

    fn oracle(&self) -> &Oracle {
        &self.session.oracle
    }

    fn expect(&self, holds: bool, what: impl FnOnce() -> String) {
        if !holds {
            self.oracle().report_violation(what());
        }
    }

    /// A number that is unique in the run.
    fn fresh_number(&mut self) -> u64 {
        self.asked = self.asked.saturating_add(1);
        self.session.number.saturating_mul(HOLDS_MAX).saturating_add(self.asked)
    }

    /// A request with a fresh key. SDK sessions use UUIDs, as the SDK does by default.
    fn request(&mut self, command: Command) -> Request {
        if self.session.is_sdk() { self.timed(command, 0) } else { self.numbered(command) }
    }

    /// A request whose key's timestamp is ahead: mostly within the allowed skew, else early for a few seconds, or for centuries.
    fn request_from_ahead(&mut self, command: Command) -> Request {
        let rng = &mut self.session.rng;
        let ahead = match rng.below(8) {
            0 => ledger::KEY_SKEW_MS.saturating_add(rng.below(5_000)),
            1 => rng.below(1 << 44),
            _ => rng.below(KEY_AHEAD_MS),
        };
        self.timed(command, ahead)
    }

    fn numbered(&mut self, command: Command) -> Request {
        self.asked = self.asked.saturating_add(1);
        request(u128::from(self.session.number) << 64 | u128::from(self.asked), command)
    }

    /// A request with a UUIDv7 key whose timestamp is `ahead` milliseconds in the future.
    fn timed(&mut self, command: Command, ahead: u64) -> Request {
        let slot = ledger::Slot::of(command.subject());
        let shard = self.session.cluster.plan.shards.shard(slot);
        let made = self.oracle().floor(shard).time.plus_ms(ahead);
        let mut request = self.numbered(command);
        let who = self.session.number << 40 | self.asked & 0xff_ffff_ffff;
        let bits =
            u128::from(made.0) << 80 | 7 << 76 | 0b10 << 62 | u128::from(who & (u64::MAX >> 2));
        request.key = Key::from_uuid_v7(bits).expect("its version and variant are a UUIDv7's");
        request
    }

    fn account(&mut self) -> AccountId {
        self.session.rng.pick(&self.accounts).expect("there are accounts")
    }

    fn other_than(&mut self, one: AccountId) -> AccountId {
        let others: Vec<AccountId> =
            self.accounts.iter().copied().filter(|other| *other != one).collect();
        self.session.rng.pick(&others).expect("there are others")
    }

    /// Another account of the same slot.
    fn neighbour(&mut self, of: AccountId) -> AccountId {
        let others = self.accounts.iter().copied();
        let others: Vec<AccountId> =
            others.filter(|other| *other != of && other.slot() == of.slot()).collect();
        self.session.rng.pick(&others).expect("slots are shared")
    }

    /// A random leg. One in twenty will probably exceed the payer's balance.
    fn leg(&mut self) -> Leg {
        let debit = self.account();
        let credit = self.other_than(debit);
        let is_much = self.session.rng.happens(50);
        let most = if is_much { OPENING.saturating_mul(20) } else { OPENING / 10 };
        Leg { debit, credit, amount: self.amount(most) }
    }

    fn amount(&mut self, most: u64) -> Amount {
        Amount::from_minor(self.session.rng.between(1, most)).expect("at least one")
    }

    /// One transfer; one in twenty is to an account that was never opened.
    fn payment(&mut self) -> Request {
        let leg = self.leg();
        let credit = if self.session.rng.happens(50) {
            accounts::nobody(leg.credit.slot())
        } else {
            leg.credit
        };
        let command = accounts::transfer(Leg { credit, ..leg });
        if self.session.rng.happens(300) {
            self.request_from_ahead(command)
        } else {
            self.request(command)
        }
    }

    async fn transfer(&mut self) {
        let count = self.session.rng.between(1, 5);
        let requests: Vec<Request> = (0..count).map(|_| self.payment()).collect();
        if self.session.rng.happens(100) {
            let mut twin = self.session.clone();
            let both = join(self.session.ask_all(requests.clone()), twin.ask_all(requests));
            let _same = both.await;
        } else {
            self.session.ask_or_give_up(requests).await;
        }
    }

    /// The hot-account workload: all clients pay one account, which occasionally pays back.
    async fn pay_one(&mut self) {
        let hot = self.accounts.first().copied().expect("there are accounts");
        let other = self.other_than(hot);
        let amount = self.amount(OPENING / 20);
        let pays = self.session.rng.happens(200);
        let (debit, credit) = if pays { (hot, other) } else { (other, hot) };
        let request = self.request(accounts::transfer(Leg { debit, credit, amount }));
        self.session.ask_or_give_up(vec![request]).await;
    }

    async fn storm(&mut self) {
        let leg = self.leg();
        let first = self.request(accounts::transfer(leg));
        let copies = self.session.rng.between(3, 6);
        let requests: Vec<Request> =
            (0..copies).map(|_| self.perhaps_changed(&first, leg)).collect();
        self.all_at_once(requests).await;
    }

    /// Sends each request on its own stream, concurrently.
    async fn all_at_once(&self, requests: Vec<Request>) -> Vec<Outcome> {
        let asking = requests.into_iter().map(|request| {
            let mut session = self.session.clone();
            async move { session.ask(request).await }
        });
        join_all(asking).await
    }

    /// The same request; or, one time in ten, one with another amount or payee under the same key.
    fn perhaps_changed(&mut self, first: &Request, leg: Leg) -> Request {
        if !self.session.rng.happens(100) {
            return first.clone();
        }
        let changed = if self.session.rng.happens(500) {
            let more = leg.amount.minor().saturating_add(1);
            Leg { amount: Amount::from_minor(more).expect("the amount is small"), ..leg }
        } else {
            Leg { credit: self.other_than(leg.debit), ..leg }
        };
        Request { command: accounts::transfer(changed), ..first.clone() }
    }

    async fn hold(&mut self) {
        let leg = self.leg();
        let is_short = self.session.rng.happens(400);
        // For a hold within one shard, the outcome shows when it was posted.
        let leg = if is_short { Leg { credit: self.neighbour(leg.debit), ..leg } } else { leg };
        let timeout_ms = if is_short { self.session.rng.between(300, 2_500) } else { 3_600_000 };
        let number = self.session.number.saturating_mul(HOLDS_MAX).saturating_add(self.asked);
        let placed = self.request(accounts::hold(leg, number, timeout_ms));
        let Command::Hold { hold, .. } = placed.command else { return };
        if self.session.ask(placed).await.is_err() {
            return;
        }
        if is_short && self.session.rng.happens(500) {
            // The reply took some time, so the next request arrives just before or just after the
            // expiry.
            let about = timeout_ms.saturating_sub(self.session.rng.below(25));
            simulated::sleep(Duration::from_millis(about)).await;
        } else {
            let pause = self.session.rng.time(0, 800);
            simulated::sleep(pause).await;
        }
        let part = self.amount(leg.amount.minor());
        match self.session.rng.below(6) {
            // Leave the hold to expire or stay open.
            0 => {}
            1 => self.ask(Command::Void { hold }).await,
            2 => self.ask(post(hold, None, true)).await,
            3 => {
                self.ask(post(hold, Some(part), false)).await;
                let (rest, releases) = (self.amount(OPENING), self.session.rng.happens(500));
                self.ask(post(hold, Some(rest), releases)).await;
            }
            4 => {
                let posts = self.request(post(hold, None, true));
                let voids = self.request(Command::Void { hold });
                let mut other = self.session.clone();
                let _one_of_both = join(self.session.ask(posts), other.ask(voids)).await;
            }
            _ => {
                self.ask(post(hold, Some(part), true)).await;
                self.ask(Command::Void { hold }).await;
            }
        }
    }

    async fn ask(&mut self, command: Command) {
        let request = self.request(command);
        let _remembered = self.session.ask(request).await;
    }

    /// Two to five legs, from accounts that share a slot to any accounts.
    async fn multi(&mut self) {
        let first = self.leg();
        let slot = first.debit.slot();
        let payers: Vec<AccountId> =
            self.accounts.iter().copied().filter(|account| account.slot() == slot).collect();
        let mut legs = vec![first];
        for _ in 0..self.session.rng.between(1, 4) {
            let debit = self.session.rng.pick(&payers).expect("the first one's payer");
            let credit = self.other_than(debit);
            legs.push(Leg { debit, credit, amount: self.amount(OPENING / 20) });
        }
        let request = self.request(accounts::multi(legs));
        self.session.ask_or_give_up(vec![request]).await;
    }

    /// Reverses a transfer. One time in five, two keys race, and only one may succeed.
    async fn reverse(&mut self) {
        let posted =
            self.oracle().posted(if self.draw.archive_ms > 0 { usize::MAX } else { UNDONE_OF });
        let places: Vec<usize> = (0..posted.len()).collect();
        let drawn = self.session.rng.pick(&places).and_then(|at| posted.get(at));
        let Some((command, posted)) = drawn else { return };
        let credit = match command {
            Command::Transfer { credit, .. } => Some(*credit),
            Command::MultiTransfer { legs, .. } => legs.first().map(|leg| leg.credit),
            _ => None,
        };
        let Some(credit) = credit else { return };
        let undo = self.request(accounts::reverse(credit, posted.transfer));
        if self.session.rng.happens(200) {
            let again = self.request(accounts::reverse(credit, posted.transfer));
            let mut other = self.session.clone();
            let _one_of_both = join(self.session.ask(undo), other.ask(again)).await;
        } else {
            let _remembered = self.session.ask(undo).await;
        }
    }

    /// Reads an account, or a request's outcome.
    async fn read(&mut self) {
        if self.session.rng.happens(600) {
            self.read_account().await;
        } else {
            self.read_outcome().await;
        }
    }

    async fn read_account(&mut self) {
        let account = self.account();
        let shard = self.session.cluster.plan.shards.shard(account.slot());
        let floor = self.oracle().floor(shard);
        let id = account.to_u128().to_be_bytes().to_vec().into();
        let question =
            Question::Account(AccountQuestion { account: id, tenant: 0, of_any_tenant: false });
        let Some(reply) = self.session.read(shard, question).await else { return };
        let after = Floor { index: reply.index, time: ledger::Time(reply.time_ms) };
        self.oracle().saw(shard, floor, after);
        let found = match reply.answer {
            Some(Answer::Account(bytes)) => codec::get_hot::<Account>(&bytes).ok(),
            Some(_) | None => None,
        };
        match found {
            Some(found) => {
                let (index, posted) = (reply.index, found.posted);
                self.session.cluster.plan.trace.note(format_args!(
                    "client {}: {account:?} has {posted} at {index}",
                    self.session.number
                ));
                self.oracle().saw_account(AccountRead { account, index, posted });
            }
            None => self.oracle().report_violation(format!("read: {account:?} is not there")),
        }
    }

    /// Checks that a read returns an outcome that a client has already received.
    async fn read_outcome(&mut self) {
        let drawn = self.session.rng.draw();
        let Some((request, outcome)) = self.oracle().known(drawn) else { return };
        let Some(told) = self.what_became_of(&request).await else { return };
        match told {
            Some(Reply::Answer(answer)) if answer.outcome == outcome => {}
            other => {
                let key = request.scoped_key();
                let what = format!("read: {key:?} was {outcome:?}, but a read returns {other:?}");
                self.oracle().report_violation(what);
            }
        }
    }

    /// Reads a request's outcome. The outer `None` means that the read failed, and the inner one
    /// that there is no outcome.
    async fn what_became_of(&mut self, request: &Request) -> Option<Option<Reply>> {
        let shard = self.session.shard_of(request);
        let mut scoped_key = Vec::new();
        codec::put_hot(&request.scoped_key(), &mut scoped_key);
        let question =
            Question::Outcome(OutcomeQuestion { scoped_key: scoped_key.into(), otherwise: None });
        let reply = self.session.read(shard, question).await?;
        Some(match reply.answer {
            Some(Answer::Outcome(bytes)) => {
                wire::reply::decode(&bytes, 1).ok().and_then(|mut replies| replies.next()?.ok())
            }
            Some(_) | None => None,
        })
    }
}

const fn post(hold: HoldId, amount: Option<Amount>, release_rest: bool) -> Command {
    Command::Post { hold, amount, release_rest }
}

fn request(key: u128, command: Command) -> Request {
    Request { key: Key::from_digest(key.to_be_bytes()), tenant: TenantId(0), command }
}
