//! The calls that change something.

use std::cell::RefCell;
use std::collections::BTreeSet;

use ledger::{
    AccountId, Amount, Command, CredentialKind, Currency, Feature, OrderId, Posted, Setting,
    TenantId,
};
use products::credit::application::{self, Action, Turnover};
use products::credit::order::{Activity, ActivityState, History};
use products::credit::refund;
use products::customer::{self, Card, CardId};
use products::score;
use prost::Message;
use wire::convert::credit::{self, LineId, PurchaseRefund};
use wire::convert::lending::LoanImport;
use wire::convert::scores::NewScore;
use wire::convert::{self, ClosureRequest, Intent, Refusal, ToIntent};
use wire::proto::v1;

use super::transcript::describe;
use crate::cluster::Cluster;
use crate::history::PRODUCTS;

pub(crate) const TENANT: TenantId = TenantId(1);
pub(crate) const CARD: CardId = CardId(1);

/// A request with a new idempotency key.
macro_rules! request {
    ($api:expr, $request:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        wire::proto::v1::$request {
            $($field $(: $value)?,)*
            idempotency_key: $api.key(),
            ..Default::default()
        }
    };
}

/// Makes a call that is one command. `None` if it is refused.
macro_rules! call {
    ($api:expr, $($request:tt)+) => {{
        let request = $crate::api::request!($api, $($request)+);
        $api.send(&request, wire::convert::ToIntent::to_intent(&request, $crate::api::TENANT))
    }};
}

pub(crate) use {call, request};

pub(crate) fn cny(units_minor: i64) -> Option<v1::Money> {
    Some(v1::Money { currency_code: "CNY".to_owned(), units_minor })
}

pub(crate) struct Api {
    pub(crate) cluster: Cluster,
    /// The calls that have succeeded.
    pub(crate) made: RefCell<BTreeSet<&'static str>>,
    /// Kept only for a history that is printed.
    pub(crate) transcript: Option<Vec<String>>,
    pub(super) applications: Vec<OrderId>,
    keys: u64,
}

impl Api {
    pub(crate) fn new(cluster: Cluster) -> Self {
        Self { cluster, made: RefCell::default(), transcript: None, applications: vec![], keys: 0 }
    }

    pub(crate) fn key(&mut self) -> String {
        self.keys += 1;
        self.keys.to_string()
    }

    pub(crate) fn narrate(&mut self, text: impl FnOnce() -> String) {
        if let Some(transcript) = &mut self.transcript {
            transcript.push(format!("{} {}", self.cluster.today(), text()));
        }
    }

    pub(super) fn count(&self, call: &'static str) {
        self.made.borrow_mut().insert(call);
    }

    /// Returns the outcome, and the name of what it created.
    pub(crate) fn send<R: Message>(
        &mut self,
        request: &R,
        intent: Result<Intent, Refusal>,
    ) -> Option<(Posted, String)> {
        let call = std::any::type_name::<R>().rsplit(':').next()?.strip_suffix("Request")?;
        let intent = intent.unwrap_or_else(|why| panic!("{call} is malformed: {why:?}"));
        let outcome = self.cluster.ask(intent.request);
        let result = outcome.map_or_else(|why| why.code(), |_| "ok");
        self.narrate(|| format!("{}: {result}", describe(call, &request.encode_to_vec())));
        let posted = outcome.ok()?;
        self.count(call);
        Some((posted, intent.made.map(|made| made.name(&posted)).unwrap_or_default()))
    }

    fn by_session(&self, mut intent: Intent) -> Intent {
        if Feature::RestrictedCredentials.is_on_at(self.cluster.level()) {
            intent.request.attach(|it| it.credential = Some(CredentialKind::Session));
        }
        intent
    }

    /// The card's token is the wallet's name.
    pub(crate) fn bind_card(&mut self, wallet: AccountId) -> Option<Posted> {
        self.narrate(|| format!("BindCard {}", convert::account_name(wallet)));
        let card = Card {
            id: CARD,
            bank: 7,
            token: convert::account_name(wallet),
            window_ms: 60_000,
            brand: String::new(),
            last_four: 0,
            fingerprint: None,
            is_others: false,
            label: String::new(),
        };
        let (order, action) = (convert::customer_of(TENANT, wallet), customer::Action::Bind(card));
        self.cluster.command(TENANT, Command::Act { order, action: action.encode() }).ok()
    }

    pub(crate) fn change_closure<R: ClosureRequest + Message + Clone>(
        &mut self,
        asked: &R,
    ) -> Option<()> {
        let call = asked.clone().read(TENANT.into()).unwrap();
        self.cluster.ask(call.make(Currency::CNY).request).ok()?;
        self.send(asked, Ok(call.act())).map(drop)
    }

    /// A session opens the score, unless the request has the tenant's inputs.
    pub(crate) fn open_score(&mut self, asked: &v1::OpenScoreRequest) -> Option<()> {
        let intent = NewScore { asked, today: self.cluster.today() }.to_intent(TENANT).unwrap();
        let intent = if asked.inputs.is_some() { intent } else { self.by_session(intent) };
        self.send(asked, Ok(intent)).map(drop)
    }

    pub(crate) fn apply(
        &mut self,
        asked: &v1::ApplyForCreditRequest,
    ) -> Option<v1::CreditApplication> {
        let (today, now) = (self.cluster.today(), self.cluster.now);
        let (id, make) =
            credit::new_application(asked, TENANT.into(), Currency::CNY, today).unwrap();
        self.send(asked, Ok(self.by_session(make)))?;
        self.applications.push(id.order);

        let since = score::window_start(now);
        let mut postings = self.cluster.home(id.account).postings(&id.account, None, usize::MAX);
        postings.retain(|it| it.at >= since);
        let lines = PRODUCTS.map(|product| LineId::new(id.account, product).order(TENANT));
        let records = lines.map(|it| self.cluster.children(it, History::Activities.parent(it)));
        let credit =
            records.iter().flatten().map(|it| (it.sequence, Activity::read(&it.value).unwrap()));
        let credit: Vec<_> = credit
            .filter(|(place, it)| place.at >= since && it.state == ActivityState::Done)
            .collect();
        let order = self.cluster.order(id.order)?;
        let account = id.account;
        let assessment =
            if self.cluster.home(account).directory().is_on(Setting::CreditSafeguards, TENANT) {
                Action::AssessHistory {
                    account,
                    history: application::History::of(&postings, &credit, now),
                }
            } else {
                Action::Assess { account, turnover: Turnover::of(&postings).with_credit(&credit) }
            };
        self.cluster.ask(credit::assess(&order, &assessment).request).unwrap();
        self.count("GetCreditApplication");
        credit::application(&self.cluster.order(id.order)?)
    }

    pub(crate) fn import(&mut self, asked: &v1::ImportLoanRequest) -> Option<v1::ImportedLoan> {
        let loan = LoanImport::read(asked, TENANT.into()).unwrap();
        let (line, wallet) = (self.cluster.order(loan.order()), loan.line.account);
        let (directory, spendable) = (self.cluster.home(wallet).directory(), self.balance(wallet));
        let preview =
            loan.preview(line.as_ref(), spendable.cast_unsigned(), directory, self.cluster.now);
        let imported = loan.view(preview.ok()?, false);
        if line.is_none() {
            self.cluster.ask(loan.open_line().request).ok()?;
        }
        self.send(asked, Ok(loan.intent())).map(|_| imported)
    }

    /// Refunds a purchase that paid `merchant` this price.
    pub(crate) fn refund_purchase(
        &mut self,
        asked: &v1::RefundCreditPurchaseRequest,
        merchant: AccountId,
        paid: Posted,
        price: i64,
    ) -> Option<()> {
        let PurchaseRefund { transfer: purchase, line, .. } =
            PurchaseRefund::read(asked, TENANT.into()).unwrap();
        let minor = |units: i64| Amount::from_minor(units.cast_unsigned()).unwrap();
        let (order, currency) = (refund::order_id(purchase, merchant), Currency::CNY);
        let terms = refund::Terms {
            purchase,
            paid_at: paid.at,
            line: line?,
            merchant,
            amount: minor(price),
        };
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        if self.cluster.order(order).is_none() {
            self.cluster.command(TENANT, make).ok()?;
        }
        let amount = asked.amount.as_ref().map(|it| (minor(it.units_minor), currency));
        let command = Command::Act { order, action: refund::Action::Refund(amount).encode() };
        let key = convert::key(&asked.idempotency_key).unwrap();
        let request = ledger::Request { key, tenant: TENANT, command };
        self.send(asked, Ok(Intent::from(request))).map(drop)
    }
}
