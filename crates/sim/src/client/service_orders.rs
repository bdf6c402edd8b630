//! Service orders: a cancellation races the confirmation, and a lower total or a payment elsewhere
//! races the collection. Every order is driven to its end, so its expected cost follows from the
//! outcomes.

use std::time::Duration;

use futures::future::join_all;
use ledger::{
    AccountId, Amount, Command, Leg, OrderId, Outcome, Rejection, ServiceOrderState, TenantId,
};
use products::customer::{self, CardId, Identity};
use products::service::{self, Mode, Policy, Stage};
use products::service_order::{Action, Item, Lines, RiskFundKind, Source, Terms, order_id};
use products::{Rate, score};
use runtime::simulated;

use super::Client;
use crate::work::Work;
use crate::{accounts, bank};

pub(super) const TENANT: TenantId = TenantId(0);

/// The risk fund, the total, and the total after a modification, in minor units.
const RISK_FUND: u64 = 50;
const TOTAL: u64 = 30;
const LOWERED: u64 = 20;

/// The merchant's balance for topping up the customer. It covers all orders of a visit.
const FLOAT: u64 = 6 * RISK_FUND;

/// The minimum score. A new customer passes it even after two defaults.
const THRESHOLD: u16 = 400;

/// The latest start of a racing request: about as long as a few messages between shards take.
const HEAD_START_MS: u64 = 25;

/// The polling interval for slow operations.
pub(super) const POLL: Duration = Duration::from_millis(300);

const CARD: CardId = CardId(1);
const DONE: Rejection = Rejection::ServiceOrderState { state: ServiceOrderState::Done };
const REVOKED: Rejection = Rejection::ServiceOrderState { state: ServiceOrderState::Revoked };

/// A merchant with a live service and a verified customer, each on a random shard.
#[derive(Clone, Copy)]
pub(super) struct Visit {
    merchant: AccountId,
    service: OrderId,
    pub(super) customer: AccountId,
}

impl Client {
    pub(super) async fn service_orders(&mut self) {
        let Some(visit) = self.begin_visit(Mode::DepositFree).await else { return };
        let has_score = self.session.rng.happens(750);
        if has_score {
            self.open_score(visit.customer).await;
        } else {
            self.fill_wallet(visit).await;
        }
        // Card payments are slow, so most customers have no card.
        let has_card = self.session.rng.happens(200);
        if !has_card {
            self.ask_customer(visit.customer, customer::Action::Unbind(CARD)).await;
        }
        self.cancel_against_confirm(visit).await;
        let modify =
            Action::Modify { lines: lines(LOWERED), total: LOWERED, reason: String::new() };
        let is_modified = self.session.rng.happens(500);
        let (name, rival) = if is_modified { ("modify", modify) } else { ("sync", Action::Sync) };
        if !has_score {
            // The first deposit may not have been returned yet.
            self.fill_wallet(visit).await;
        }
        self.against_collection(visit, name, &rival).await;
    }

    /// A second confirmation shows whether the first was in flight when it was cancelled.
    async fn cancel_against_confirm(&mut self, visit: Visit) {
        let order = self.create_order(visit, RiskFundKind::Deposit).await;
        let confirm = act(order, &Action::Confirm(visit.customer));
        let cancel = act(order, &Action::Cancel(String::new()));
        let [cancelled, confirmed @ ..] = self.stagger([cancel, confirm.clone(), confirm]).await;
        let successes = confirmed.iter().flatten().count();
        let was_revoked = confirmed.contains(&Err(REVOKED));
        self.expect(
            cancelled.is_ok() && (successes == 1 || (successes == 0 && was_revoked)),
            || {
                format!(
                    "service order: {order} was cancelled {cancelled:?}, confirmed {confirmed:?}"
                )
            },
        );
        let how = if successes == 1 {
            "cancel-after-confirm"
        } else if confirmed.contains(&Err(Rejection::ConfirmationInProgress)) {
            "cancel-during-confirm"
        } else {
            "cancel-before-confirm"
        };
        self.oracle().ended(Work::ServiceOrder, how);
    }

    /// The first attempt finds the wallet empty. After a top-up, two more race the rival action.
    async fn against_collection(&mut self, visit: Visit, name: &str, rival: &Action) {
        let order = self.create_order(visit, RiskFundKind::Deposit).await;
        let complete = Action::Complete { lines: lines(TOTAL), total: TOTAL };
        for action in [Action::Confirm(visit.customer), complete] {
            self.must(act(order, &action)).await;
        }
        simulated::sleep(POLL).await;
        // Enough to be collected twice.
        self.fill_wallet(visit).await;
        self.fill_wallet(visit).await;
        let collect = act(order, &Action::Collect);
        let [raced, ..] = self.stagger([act(order, rival), collect.clone(), collect.clone()]).await;
        let when = match raced {
            Ok(_) => "before",
            Err(Rejection::CollectionInProgress) => "during",
            Err(DONE) => "after",
            Err(why) => {
                return self.oracle().report_violation(format!("service order: {order}: {why}"));
            }
        };
        self.oracle().ended(Work::ServiceOrder, &format!("{name}-{when}-collection"));
        while matches!(
            self.outcome_of(collect.clone()).await,
            Ok(_) | Err(Rejection::CollectionInProgress)
        ) {
            simulated::sleep(POLL).await;
        }
    }

    pub(super) async fn begin_visit(&mut self, mode: Mode) -> Option<Visit> {
        if self.session.is_sdk() {
            return None;
        }
        let (here, there) = (self.account().slot(), self.account().slot());
        let (merchant, _) = self.open_spare(here, FLOAT).await?;
        let (customer, _) = self.open_spare(there, 1).await?;

        let (code, title, licence) = ("rent".to_owned(), String::new(), String::new());
        let service = service::record_id(TENANT, merchant, &code);
        let policy = Policy { mode, threshold: THRESHOLD, risk_cap: risk_fund() };
        self.make(service, service::Terms { merchant, code, title, licence, policy }.encode())
            .await;
        let action = service::Action::Waive { to: Stage::Live }.encode();
        self.must(Command::Act { order: service, action }).await;

        let card = self.bank_card(bank::service_token_of(customer));
        self.bind(customer, CARD, card).await;
        let sources = vec![Source::Wallet, Source::Card(CARD)];
        let list = customer::Action::Service(customer::ServiceAction::Prefer(sources));
        self.ask_customer(customer, list).await;
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        self.ask_customer(customer, customer::Action::Identify(identity)).await;
        Some(Visit { merchant, service, customer })
    }

    pub(super) async fn open_score(&mut self, account: AccountId) -> OrderId {
        let born = score::BirthDate::parse("1990-05-17").expect("a valid date");
        let (guardian_consent, inputs) = Default::default();
        let (record, terms) = (
            score::record_id(TENANT, account),
            score::Terms { account, born, guardian_consent, inputs },
        );
        let is_open = self.make(record, terms.encode()).await;
        self.expect(is_open, || format!("score: {account:?} cannot open one"));
        record
    }

    pub(super) async fn create_order(&mut self, visit: Visit, kind: RiskFundKind) -> OrderId {
        let out_order_no = format!("order-{}", self.fresh_number());
        let order = order_id(TENANT, visit.merchant, &out_order_no);
        let terms = Terms {
            service: visit.service,
            merchant: visit.merchant,
            out_order_no,
            risk_fund: risk_fund(),
            kind,
            description: String::new(),
            lines: Lines::default(),
            customer: None,
            is_pay_later: false,
            fee: Rate::ZERO,
        };
        self.make(order, terms.encode()).await;
        order
    }

    async fn fill_wallet(&mut self, Visit { merchant, customer, .. }: Visit) {
        self.must(accounts::transfer(Leg {
            debit: merchant,
            credit: customer,
            amount: risk_fund(),
        }))
        .await;
    }

    /// Sends each command on a stream of its own, after a random delay.
    pub(super) async fn stagger<const N: usize>(&mut self, commands: [Command; N]) -> [Outcome; N] {
        let racing = commands.map(|command| {
            let (request, delay) = (self.request(command), self.session.rng.time(0, HEAD_START_MS));
            let mut session = self.session.clone();
            async move {
                simulated::sleep(delay).await;
                session.ask(request).await
            }
        });
        join_all(racing).await.try_into().expect("one outcome for each")
    }

    pub(super) async fn outcome_of(&mut self, command: Command) -> Outcome {
        let request = self.request(command);
        self.session.ask(request).await
    }

    /// Sends a command that must succeed.
    pub(super) async fn must(&mut self, command: Command) {
        let outcome = self.outcome_of(command.clone()).await;
        self.expect(outcome.is_ok(), || format!("{command:?} was {outcome:?}"));
    }
}

pub(super) fn act(order: OrderId, action: &Action) -> Command {
    Command::Act { order, action: action.encode() }
}

fn risk_fund() -> Amount {
    Amount::from_minor(RISK_FUND).expect("a valid amount")
}

fn lines(total: u64) -> Lines {
    Lines { items: vec![Item::new("rent", total)], discounts: Vec::new() }
}
