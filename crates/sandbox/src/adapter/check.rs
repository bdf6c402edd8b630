//! What the scenarios share: the test card, the payments made so far, and the protocol's calls.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::Args;
use super::connection::{Connection, Request, Response};

/// How long a bank may take for a payment of the check.
pub(super) const WINDOW_MS: u64 = 60_000;

const POLL_EVERY: Duration = Duration::from_millis(200);

/// Ends a list whose `next` never does. The longest has two payments of every earlier run.
const PAGES_MAX: usize = 200;

/// Why a scenario has not passed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Finding {
    /// A mistake of the adapter.
    #[error("{0}")]
    Fault(String),
    /// A part could not be tried, and the rest is right.
    #[error("{0}")]
    Untried(String),
    #[error("{0}")]
    Unplayable(String),
}

pub(super) type Played<T = ()> = Result<T, Finding>;

/// Ends a scenario with a fault unless a condition holds.
macro_rules! require {
    ($condition:expr, $($diagnosis:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return Err($crate::adapter::check::Finding::Fault(format!($($diagnosis)+)));
        }
    };
}
pub(super) use require;

pub(super) fn now_ms() -> u64 {
    jiff::Timestamp::now().as_millisecond().unsigned_abs()
}

/// 32 hexadecimal digits that no cluster uses.
pub(super) fn new_id() -> String {
    Uuid::now_v7().simple().to_string()
}

/// A cluster that the check plays.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) name: String,
    pub(super) epoch: u64,
}

impl Cluster {
    pub(super) fn new() -> Self {
        Self { name: format!("paycore-check-{}", new_id()), epoch: 0 }
    }

    pub(super) fn at(&self, epoch: u64) -> Self {
        Self { name: self.name.clone(), epoch }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Payment {
    pub(super) reference: String,
    pub(super) amount_minor: u64,
    pub(super) valid_until_ms: u64,
    /// `-` for none.
    pub(super) note: String,
    /// A token other than the test card's.
    pub(super) card: Option<String>,
}

impl Payment {
    pub(super) fn payout() -> Self {
        let (id, valid_until_ms) = (new_id(), now_ms().saturating_add(WINDOW_MS));
        Self {
            reference: format!("rep_{id}"),
            amount_minor: 1,
            valid_until_ms,
            note: id,
            card: None,
        }
    }

    /// The debit that funds this payout. It has the same id.
    pub(super) fn debit(&self) -> Self {
        Self { reference: format!("from_{}", self.reference), amount_minor: 2, ..self.clone() }
    }

    /// The same payment, whose time ran out ten seconds ago.
    pub(super) fn expired(&self) -> Self {
        Self { valid_until_ms: now_ms().saturating_sub(10_000), ..self.clone() }
    }

    pub(super) fn is_debit(&self) -> bool {
        self.reference.starts_with("from_")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Status {
    Paid,
    Declined,
    Processing,
    NotFound,
    Fenced,
}

impl Status {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Paid => "PAID",
            Self::Declined => "DECLINED",
            Self::Processing => "PROCESSING",
            Self::NotFound => "NOT_FOUND",
            Self::Fenced => "FENCED",
        }
    }

    fn of(response: &Response, reference: &str) -> Played<Self> {
        #[derive(Deserialize)]
        struct Answer {
            reference: Option<String>,
            status: Status,
        }
        if !matches!(response.status, 200 | 404 | 409) {
            return Err(response.fault("expected the payment's status"));
        }
        let answer: Answer = response.parse()?;
        let codes: &[u16] = match answer.status {
            Self::Fenced => &[409],
            Self::NotFound => &[200, 404],
            Self::Paid | Self::Declined | Self::Processing => &[200],
        };
        if !codes.contains(&response.status) {
            return Err(response.fault(&format!("expected the status code {codes:?}")));
        }
        if answer.status != Self::Fenced && answer.reference.as_deref() != Some(reference) {
            return Err(response.fault(&format!("expected the reference {reference}")));
        }
        Ok(answer.status)
    }
}

/// A request for the fence and the list.
#[derive(Clone, Debug)]
pub(super) struct Recovery<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) restore: String,
    pub(super) since_ms: u64,
    pub(super) limit: usize,
    /// It also fences every cluster of release 0.5.0.
    pub(super) unnamed: bool,
}

impl<'a> Recovery<'a> {
    /// A new restore of a backup that was taken at the cluster's epoch.
    pub(super) fn of(cluster: &'a Cluster) -> Self {
        Self { cluster, restore: new_id(), since_ms: 0, limit: 500, unnamed: false }
    }

    pub(super) fn request(&self, after: Option<&str>) -> Request<'static> {
        let Self { cluster, restore, since_ms, limit, unnamed } = self;
        let body = json!({
            "cluster": cluster.name, "restore": restore, "known_epoch": cluster.epoch, "unnamed": unnamed,
            "since_ms": since_ms, "limit": limit,
        });
        Request::post("/recoveries", with(body, "after", after.map(Value::from)))
    }
}

fn with(mut object: Value, name: &str, value: Option<Value>) -> Value {
    if let Some((fields, value)) = object.as_object_mut().zip(value) {
        fields.insert(name.to_owned(), value);
    }
    object
}

#[derive(Debug, Deserialize)]
pub(super) struct List {
    pub(super) epoch: u64,
    pub(super) complete_since_ms: u64,
    pub(super) payments: Vec<Listed>,
    next: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Listed {
    pub(super) reference: String,
    pub(super) card: String,
    pub(super) amount_minor: u64,
    pub(super) currency: String,
    #[serde(default)]
    pub(super) is_debit: bool,
    pub(super) status: Status,
    pub(super) note: Option<String>,
}

impl List {
    pub(super) fn find(&self, payment: &Payment) -> Option<&Listed> {
        self.payments.iter().find(|it| it.reference == payment.reference)
    }
}

/// What a payment has come to, for the comparison with the daily file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ended {
    pub(super) is_paid: bool,
    pub(super) amount_minor: u64,
    /// The bank has decided between these times.
    pub(super) from_ms: u64,
    pub(super) until_ms: u64,
}

pub(super) struct Check<'a> {
    pub(super) args: &'a Args,
    pub(super) connection: Connection,
    /// The test card's token.
    pub(super) card: String,
    pub(super) began_ms: u64,
    /// By reference.
    pub(super) ended: RefCell<BTreeMap<String, Ended>>,
}

impl<'a> Check<'a> {
    pub(super) async fn begin(args: &'a Args, connection: Connection) -> Played<Self> {
        let (card, ended) = (String::new(), RefCell::default());
        let check = Self { args, connection, card, began_ms: now_ms(), ended };
        let card = check.token(&args.test_card).await?;
        Ok(Self { card, ..check })
    }

    pub(super) async fn token(&self, number: &str) -> Played<String> {
        #[derive(Deserialize)]
        struct Token {
            card: String,
        }
        let request = Request::post("/cards", json!({"number": number}));
        Ok(self.connection.ask(&request).await?.read::<Token>()?.card)
    }

    pub(super) fn request<'b>(&self, cluster: &'b Cluster, payment: &'b Payment) -> Request<'b> {
        let Payment { reference, amount_minor, valid_until_ms, note, card } = payment;
        let card = card.as_ref().unwrap_or(&self.card);
        let body = json!({
            "reference": reference, "card": card, "amount_minor": amount_minor,
            "currency": self.args.currency, "valid_until_ms": valid_until_ms,
        });
        let body = with(body, "is_debit", payment.is_debit().then_some(Value::Bool(true)));
        Request { origin: Some((cluster, note.as_str())), ..Request::post("/payments", body) }
    }

    /// Sends a payment once.
    pub(super) async fn send(&self, cluster: &Cluster, payment: &Payment) -> Played<Status> {
        Status::of(&self.connection.ask(&self.request(cluster, payment)).await?, &payment.reference)
    }

    /// Sends a payment as release 0.5.0 does.
    pub(super) async fn send_unnamed(&self, payment: &Payment) -> Played<Status> {
        let unused = Cluster::new();
        let request = Request { origin: None, ..self.request(&unused, payment) };
        Status::of(&self.connection.ask(&request).await?, &payment.reference)
    }

    pub(super) async fn inquire(&self, payment: &Payment) -> Played<Status> {
        let request = Request::get(format!("/payments/{}", payment.reference));
        Status::of(&self.connection.ask(&request).await?, &payment.reference)
    }

    /// Sends a payment, and waits until it is not `PROCESSING`.
    pub(super) async fn settle(&self, cluster: &Cluster, payment: &Payment) -> Played<Status> {
        let (mut status, began) = (self.send(cluster, payment).await?, Instant::now());
        while status == Status::Processing {
            if began.elapsed() > Duration::from_millis(WINDOW_MS) {
                let why = format!("{} is still PROCESSING after a minute", payment.reference);
                return Err(Finding::Unplayable(why));
            }
            tokio::time::sleep(POLL_EVERY).await;
            status = self.inquire(payment).await?;
        }
        let (is_paid, amount_minor) = (status == Status::Paid, payment.amount_minor);
        let ended = Ended { is_paid, amount_minor, from_ms: self.began_ms, until_ms: now_ms() };
        self.ended.borrow_mut().insert(payment.reference.clone(), ended);
        Ok(status)
    }

    /// Makes a payment that nothing should stop.
    pub(super) async fn pay(&self, cluster: &Cluster, payment: &Payment) -> Played {
        let reference = &payment.reference;
        match self.settle(cluster, payment).await? {
            Status::Paid => Ok(()),
            Status::Declined => Err(Finding::Unplayable(format!(
                "the bank has declined {reference}; name a card that it pays to and debits with --test-card"
            ))),
            Status::Fenced => Err(Finding::Fault(format!(
                "{reference} got FENCED, although its cluster has no higher epoch than {}. Keep the epochs of each cluster apart, \
                 and remove this fence before a real cluster uses the adapter",
                cluster.epoch
            ))),
            status @ (Status::NotFound | Status::Processing) => {
                Err(Finding::Fault(format!("{reference} is {} after it was sent", status.name())))
            }
        }
    }

    /// Reads a recovery's whole list.
    pub(super) async fn recover(&self, recovery: &Recovery<'_>) -> Played<List> {
        let mut list = self.page(recovery, None).await?;
        for _ in 0..PAGES_MAX {
            let Some(after) = list.next.take() else { return Ok(list) };
            let page = self.page(recovery, Some(&after)).await?;
            require!(
                page.epoch == list.epoch,
                "the pages of one restore have the epochs {} and {}; give a restore its epoch once",
                list.epoch,
                page.epoch
            );
            list.payments.extend(page.payments);
            list.next = page.next;
        }
        Err(Finding::Fault("the list never ends; leave `next` out of the last page".to_owned()))
    }

    async fn page(&self, recovery: &Recovery<'_>, after: Option<&str>) -> Played<List> {
        let response = self.connection.send(&recovery.request(after)).await?;
        if matches!(response.status, 404 | 405 | 501) {
            return Err(response.fault("the adapter lacks this request, so a restore would stop its cards until the last daily file"));
        }
        let page: List = response.signed()?.read()?;
        let (count, limit) = (page.payments.len(), recovery.limit);
        require!(count <= limit, "a page of the list has {count} payments, but `limit` is {limit}");
        Ok(page)
    }
}
