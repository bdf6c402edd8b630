//! Transactions that race with each other, with transfers, and with freezes and closes.

mod flexible;

use std::time::Duration;

use futures::future::{join, join_all};
use ledger::directory::{Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Authority, Command, Currency, FreezeScope, Outcome, Portion,
    Posted, Rejection, Reversal, TenantId, TransactionAction, TransactionLeg, TransactionMode,
};
use runtime::simulated;

use super::Client;
use crate::accounts;
use crate::traders::{self, Trader};
use crate::work::Work;

/// The most that one leg moves. Traders have a few times as much, so they often run out.
const LEG_MAX: u64 = 400;

/// A hold that outlasts the run. Its client must end it.
const LONG: TransactionMode = TransactionMode::Hold { timeout_ms: 3_600_000 };

impl Client {
    /// Creates the asset and the cap, and opens the traders' accounts.
    pub(crate) async fn open_traders(&mut self) {
        let (cluster, tenant) = (self.session.cluster.clone(), TenantId(0));
        let (books, all) = (AccountId::from_u128(0), traders::all(cluster.plan.shards));
        let limited = || all.iter().filter(|it| it.limit > 0 && !it.currency.is_asset());
        let cap = Record::Number(limited().map(|it| it.limit).sum());
        let name = Name::OverdraftCap(tenant, traders::dollars());
        self.must(Command::Direct { books, name, record: cap }).await;
        let name = Name::Asset(tenant, traders::points());
        self.must(Command::Direct { books, name, record: Record::Allowed }).await;
        let knows_asset = |shard| {
            cluster.leader(shard).is_some_and(|(_, replica)| {
                replica.with_ledger(|ledger| ledger.directory().assets().count() > 0)
            })
        };
        while !(0..cluster.plan.shards.count()).all(knows_asset) {
            simulated::sleep(Duration::from_millis(10)).await;
        }
        for &Trader { id: account, currency, kind, .. } in &all {
            self.must(Command::Open { account, currency, kind, opening: None }).await;
        }
        for trader in limited() {
            self.must(Command::SetLimit { account: trader.id, limit: trader.limit }).await;
        }
        let mut legs = Vec::new();
        for source in all.iter().filter(|it| it.kind == AccountKind::External) {
            let wallets = all.iter().filter(|it| it.limit == 0 && it.currency == source.currency);
            legs.extend(wallets.map(|it| leg(source.id, it.id, traders::FUNDS, it.currency)));
        }
        self.must(self.create(legs, TransactionMode::Post)).await;
    }

    /// Runs one of the races. The simulator's SDK sessions send no transactions.
    pub(super) async fn transact(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        match self.session.rng.below(10) {
            0..=3 => self.spend_twice().await,
            4 | 5 => self.hold_transaction().await,
            6 | 7 => self.reverse_transaction().await,
            8 => self.transact_while_frozen().await,
            _ => self.transact_while_closed().await,
        }
    }

    /// A transaction races a transfer from its last payer. Some are dry runs.
    async fn spend_twice(&mut self) {
        let legs = self.legs();
        let Some(&TransactionLeg { debit, credit, amount, currency }) = legs.last() else { return };
        let is_dry = self.session.rng.happens(100);
        let mode = if is_dry { TransactionMode::DryRun } else { TransactionMode::Post };
        let transaction = self.request(self.create(legs, mode));
        let transfer = self.request(Command::Transfer { debit, credit, amount, currency });
        let mut other = self.session.clone();
        let _both = join(self.session.ask_or_give_up(vec![transaction]), other.ask(transfer)).await;
    }

    /// A held transaction is posted, voided, both at once, or left to expire.
    async fn hold_transaction(&mut self) {
        let (legs, timeout_ms) = (self.legs(), self.session.rng.between(100, 1_500));
        let is_short = self.session.rng.happens(400);
        let mode = if is_short { TransactionMode::Hold { timeout_ms } } else { LONG };
        let Ok(held) = self.outcome_of(self.create(legs, mode)).await else { return };
        simulated::sleep(self.session.rng.time(0, 800)).await;
        let (post, void) =
            (TransactionAction::Post(held.transfer), TransactionAction::Void(held.transfer));
        let actions = match self.session.rng.below(4) {
            0 if is_short => Vec::new(),
            0 | 1 => vec![post],
            2 => vec![void],
            _ => vec![post.clone(), void, post],
        };
        self.race(actions.into_iter().map(|action| self.command(action)).collect()).await;
    }

    /// Three reversals race for parts of a transaction, and then two race for the remainder.
    async fn reverse_transaction(&mut self) {
        let legs = self.legs();
        let created = self.outcome_of(self.create(legs.clone(), TransactionMode::Post)).await;
        let Ok(Posted { transfer: original, at: posted_at }) = created else { return };
        let reverse = |portion| {
            let legs = legs.clone();
            TransactionAction::Reverse(Reversal { original, posted_at, legs, returned: 0, portion })
        };
        let mut parts = Vec::new();
        for _ in 0..3 {
            let amounts = (0..=u8::MAX).zip(&legs);
            let amounts = amounts.map(|(n, leg)| (n, self.amount(leg.amount.minor().div_ceil(2))));
            let action = reverse(Portion::Legs(amounts.collect()));
            parts.push(self.command(action));
        }
        self.race(parts).await;
        let rest = self.command(reverse(Portion::Rest));
        self.race(vec![rest.clone(), rest]).await;
    }

    /// A payer is frozen while it has a held transaction, and while another is in flight.
    async fn transact_while_frozen(&mut self) {
        let slot = self.account().slot();
        let Some((account, other)) = self.open_spare(slot, 100).await else { return };
        let mut legs = self.legs();
        let place = if self.session.rng.happens(500) { 0 } else { legs.len() };
        legs.insert(place, leg(account, other, 10, Currency::CNY));
        let held = self.outcome_of(self.create(legs.clone(), LONG)).await;

        let is_judicial = self.session.rng.happens(500);
        let authority = if is_judicial { Authority::Judicial } else { Authority::Risk };
        let pays = self.create(legs, TransactionMode::Post);
        let freeze = Command::Freeze { account, scope: FreezeScope::Debit, authority };
        self.race(vec![pays.clone(), freeze]).await;
        let late = self.outcome_of(pays).await;
        self.expect(late.is_err(), || {
            format!("I14: {account:?} is frozen, and has paid: {late:?}")
        });
        if let Ok(held) = held {
            let post = self.outcome_of(self.command(TransactionAction::Post(held.transfer))).await;
            self.expect(post.is_ok() != is_judicial, || {
                format!("I14: {account:?} was frozen by {authority:?}, and a post was {post:?}")
            });
            if post.is_err() {
                self.oracle().ended(Work::Transaction, "stopped-by-court");
                self.must(self.command(TransactionAction::Void(held.transfer))).await;
            }
        }
        self.ask(Command::Unfreeze { account, authority }).await;
    }

    /// An empty account is closed while a transaction is about to pay it.
    async fn transact_while_closed(&mut self) {
        let (number, slot, payer) = (self.fresh_number(), self.account().slot(), self.account());
        let (account, currency) = (accounts::spare(number, slot), Currency::CNY);
        self.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening: None })
            .await;
        let mut legs = self.legs();
        legs.push(leg(payer, account, 10, currency));
        let pays = if self.session.rng.happens(500) {
            let Ok(held) = self.outcome_of(self.create(legs, LONG)).await else { return };
            self.command(TransactionAction::Post(held.transfer))
        } else {
            self.create(legs, TransactionMode::Post)
        };
        let outcomes = self.race(vec![pays, Command::Close { account }]).await;
        match outcomes.last() {
            Some(Ok(_)) => self.oracle().ended(Work::Transaction, "closed-first"),
            Some(Err(Rejection::AccountInUse { .. })) => {
                self.oracle().ended(Work::Transaction, "close-refused");
            }
            Some(Err(_)) | None => {}
        }
    }

    /// Sends each command over its own stream, within a few milliseconds.
    async fn race(&mut self, commands: Vec<Command>) -> Vec<Outcome> {
        let mut racing = Vec::new();
        for command in commands {
            let (request, delay) = (self.request(command), self.session.rng.time(0, 20));
            let mut session = self.session.clone();
            racing.push(async move {
                simulated::sleep(delay).await;
                session.ask(request).await
            });
        }
        join_all(racing).await
    }

    /// One to four legs, each in yuan, dollars or points.
    fn legs(&mut self) -> Vec<TransactionLeg> {
        let all = traders::all(self.session.cluster.plan.shards);
        let mut legs = Vec::new();
        for _ in 0..self.session.rng.between(1, 4) {
            let minor = self.session.rng.between(1, LEG_MAX);
            if self.session.rng.happens(250) {
                let debit = self.account();
                legs.push(leg(debit, self.other_than(debit), minor, Currency::CNY));
                continue;
            }
            let payer = self.session.rng.pick(&all).expect("there are traders");
            let payees = all.iter().filter(|it| it.currency == payer.currency && it.id != payer.id);
            let payees: Vec<AccountId> = payees.map(|it| it.id).collect();
            let payee = self.session.rng.pick(&payees).expect("each currency has several traders");
            legs.push(leg(payer.id, payee, minor, payer.currency));
        }
        legs
    }

    fn create(&self, legs: Vec<TransactionLeg>, mode: TransactionMode) -> Command {
        self.command(TransactionAction::Create { legs, mode })
    }

    fn command(&self, action: TransactionAction) -> Command {
        action.command(self.session.cluster.plan.shards)
    }
}

fn leg(debit: AccountId, credit: AccountId, minor: u64, currency: Currency) -> TransactionLeg {
    let amount = Amount::from_minor(minor).expect("it is at least 1");
    TransactionLeg { debit, credit, amount, currency }
}
