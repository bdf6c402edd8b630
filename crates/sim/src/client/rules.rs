//! Risk rules: payments race against a count, and a reported payee is paid only after the challenge was answered.

use std::time::Duration;

use ledger::directory::{FraudReport, Name, Record, Reporter, RuleFile};
use ledger::{
    AccountId, Amount, Command, Currency, Directory, Leg, Posted, Rejection, Request, TenantId,
    Time,
};
use products::customer::wallet::WalletAction;
use products::customer::{self, Action};
use runtime::simulated;
use wire::convert::customer_of;

use super::Client;
use super::identities::pay;
use super::wallets::{PASSWORD, authorize};
use crate::accounts;
use crate::work::Work;

const TENANT: TenantId = TenantId(0);

/// The parts of the rule file. The amount keeps the count from other workloads' wallets.
const RULES: [&str; 2] = [
    "rule busy: deny if amount_minor = 7 and payments_hour > 3\n",
    "rule reported: challenge if payee_reporters >= 1\n",
];

/// The amount that the first rule counts, and how many such payments it allows.
const COUNTED: u64 = 7;
const ALLOWED: usize = 3;

const RACING: u64 = 8;

/// The payment to the reported payee.
const CHALLENGED: u64 = 11;

impl Client {
    pub(super) async fn race_rules(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let slots = [self.account().slot(), self.account().slot()];
        let given = RACING * COUNTED + 2 * CHALLENGED;
        let Some((wallet, _)) = self.open_spare(slots[0], given).await else { return };
        let Some((payee, _)) = self.open_spare(slots[1], 1).await else { return };
        self.publish_rules().await;
        self.await_directory(wallet, |it| it.rule_text(TENANT).is_some()).await;
        self.make(customer_of(TENANT, wallet), customer::Terms { account: wallet }.encode()).await;
        self.ask_customer(wallet, Action::Password { old: None, new: Some(PASSWORD) }).await;
        self.ask_customer(wallet, Action::Wallet(WalletAction::Protect)).await;

        self.ask_customer(wallet, authorize(payee, amount(COUNTED), RACING)).await;
        let racing = (0..RACING).map(|_| self.screened_payment(wallet, payee, COUNTED)).collect();
        let outcomes = self.all_at_once(racing).await;
        let others: Vec<_> =
            outcomes.iter().filter(|it| **it != Err(Rejection::RiskDenied)).collect();
        self.expect(others.len() == ALLOWED && others.iter().all(|it| it.is_ok()), || {
            format!("rules: {wallet:?} may pay {ALLOWED} times: {outcomes:?}")
        });
        self.oracle().ended(Work::Rules, "denied");
        if let Some(Ok(paid)) = others.first() {
            self.pay_reported(wallet, payee, *paid).await;
        }
    }

    async fn pay_reported(&mut self, payer: AccountId, payee: AccountId, fraud: Posted) {
        let (transfer, name) = (fraud.transfer, Name::FraudReport(TENANT, Reporter::Tenant, 0));
        let (currency, paid_at, reported_at) = (Currency::CNY, fraud.at, Time(0));
        let report = FraudReport {
            transfer,
            payer,
            payee,
            amount: amount(COUNTED),
            currency,
            paid_at,
            reported_at,
        };
        let is_listed = |directory: &Directory| {
            let reports = directory.fraud_reports(TENANT, Reporter::Tenant);
            reports.is_some_and(|it| it.against(payee, paid_at).next().is_some())
        };
        self.change_directory(name.clone(), Record::FraudReport(Box::new(report))).await;
        self.await_directory(payer, is_listed).await;

        let confirm = || authorize(payee, amount(CHALLENGED), 1);
        self.ask_customer(payer, confirm()).await;
        let payment = self.screened_payment(payer, payee, CHALLENGED);
        let first = self.all_at_once(vec![payment.clone(); 2]).await;
        self.expect(first.iter().all(|it| *it == Err(Rejection::RiskChallenged)), || {
            format!("rules: {payer:?} was not challenged: {first:?}")
        });
        let is_answered = self.session.rng.happens(600);
        if is_answered {
            self.ask_customer(payer, confirm()).await;
        } else {
            self.change_directory(name, Record::Withdrawn(transfer)).await;
            self.await_directory(payer, |it| !is_listed(it)).await;
        }
        let second = self.all_at_once(vec![payment; 2]).await;
        self.expect(matches!(*second, [Ok(one), Ok(other)] if one == other), || {
            format!("rules: {payer:?} did not pay once after its challenge: {second:?}")
        });
        let extra = self.screened_payment(payer, payee, CHALLENGED);
        let extra = self.session.ask(extra).await;
        self.expect(extra == Err(Rejection::AuthorizationNeeded), || {
            format!("rules: {payer:?} has an authorization left: {extra:?}")
        });
        self.oracle().ended(Work::Rules, if is_answered { "answered" } else { "withdrawn" });
    }

    /// Every client publishes the same file, so their parts race too.
    async fn publish_rules(&mut self) {
        for (text, number) in RULES.into_iter().zip(0..) {
            let name = Name::RulePart(TENANT, false, number);
            self.change_directory(name, Record::Table(text.to_owned())).await;
        }
        let file = Box::new(RuleFile::new(&RULES.concat(), 2));
        self.change_directory(Name::RuleFile(TENANT), Record::RuleFile(file)).await;
    }

    async fn change_directory(&mut self, name: Name, record: Record) {
        let request =
            self.request(Command::Direct { books: AccountId::from_u128(0), name, record });
        let outcome = self.session.ask(request).await;
        self.expect(outcome.is_ok(), || {
            format!("rules: the directory refused a change: {outcome:?}")
        });
    }

    async fn await_directory(&mut self, wallet: AccountId, holds: impl Fn(&Directory) -> bool) {
        let cluster = self.session.cluster.clone();
        let shard = cluster.plan.shards.shard(wallet.slot());
        while !cluster
            .leader(shard)
            .is_some_and(|(_, replica)| replica.with_ledger(|it| holds(it.directory())))
        {
            simulated::sleep(Duration::from_millis(10)).await;
        }
    }

    /// By either of the two paths that screen a payment.
    fn screened_payment(&mut self, debit: AccountId, credit: AccountId, minor: u64) -> Request {
        let command = if self.session.rng.happens(500) {
            accounts::transfer(Leg { debit, credit, amount: amount(minor) })
        } else {
            Command::Act { order: customer_of(TENANT, debit), action: pay(credit, minor).encode() }
        };
        self.request(command)
    }
}

fn amount(minor: u64) -> Amount {
    Amount::from_minor(minor).expect("a valid amount")
}
