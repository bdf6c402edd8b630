//! One fake node.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::StreamExt;
use futures::stream::BoxStream;
use ledger::codec::{get_hot, put_cold, put_hot};
use ledger::{AccountId, EventPlace, Feature, HoldId, OrderId, PostingKey, ScopedKey, Time};
use tokio::runtime::{Builder, Runtime};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status, Streaming};
use wire::convert::{
    EventPage, Page, RepaymentKinds, Totals, WantedPostings, customer_of, get_cursor, sixteen,
};
use wire::proto::cluster::read_reply::Answer as Told;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_server::{Shard, ShardServer};
use wire::proto::cluster::{
    CredentialsAnswer, CutPage, CutPageQuestion, CutRows, DirectoryPage, EventsPage, Frame,
    FrameAnswer, LiveCredential, NewestPage, ReadAnswer, ReadAnswers, ReadBatch, ReadReplies,
    ReadReply, ReadRequest, ReplicaStatus, StatementPage, StatementPages, StatementQuestion,
    StatementTotals, StatementsQuestion,
};
use wire::{Failure, Reply, reply, status};

use super::{Fault, Shared};

pub(super) struct Node {
    pub(super) address: String,
    runtime: Option<Runtime>,
}

impl Node {
    pub(super) fn start(id: u64, shared: Arc<Shared>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        runtime.spawn(async move {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
            let service = ShardServer::new(FakeNode { id, shared });
            Server::builder().add_service(service).serve_with_incoming(incoming).await.unwrap();
        });
        Self { address, runtime: Some(runtime) }
    }
}

impl Drop for Node {
    /// Stops the node abruptly, like `kill -9`, which breaks its connections.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

struct FakeNode {
    id: u64,
    shared: Arc<Shared>,
}

#[tonic::async_trait]
impl Shard for FakeNode {
    type SessionStream = BoxStream<'static, Result<FrameAnswer, Status>>;
    type ReadEachStream = BoxStream<'static, Result<ReadAnswers, Status>>;

    async fn session(
        &self,
        request: Request<Streaming<Frame>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let (id, shared) = (self.id, Arc::clone(&self.shared));
        // A swallowed frame gets no answer, and a cut ends the stream.
        let answers = request.into_inner().map(move |frame| answer(id, &shared, &frame?));
        let answers = answers.filter_map(|answer| async { answer.transpose() });
        Ok(Response::new(answers.boxed()))
    }

    async fn read(&self, request: Request<ReadRequest>) -> Result<Response<ReadReply>, Status> {
        let asked = request.into_inner();
        if *self.shared.leaderless.lock().unwrap() == Some(asked.shard) {
            return Err(status::failure(Failure::NoLeader, None));
        }
        let question = asked.question.unwrap();
        if let Question::Batch(batch) = question {
            self.shared.batches_read.fetch_add(1, Ordering::SeqCst);
            if self.shared.batches_fail.load(Ordering::SeqCst) {
                return Err(status::failure(Failure::InvalidRecord, None));
            }
            let mut replies = Vec::new();
            for read in batch.reads {
                replies.push(self.read(Request::new(read)).await?.into_inner());
            }
            let answer = Some(Told::Batch(ReadReplies { replies }));
            return Ok(Response::new(ReadReply { answer, ..Default::default() }));
        }
        let status = matches!(question, Question::Status(_));
        self.shared.statuses_read.fetch_add(status.into(), Ordering::SeqCst);
        if !asked.stale_ok && !status && !self.shared.leads(self.id) {
            return Err(status::failure(Failure::NoLeader, self.shared.leader().as_ref()));
        }
        if matches!(question, Question::Account(_))
            && self.shared.account_reads_fail.load(Ordering::SeqCst)
        {
            return Err(status::failure(Failure::Overloaded, None));
        }
        let lags = asked.stale_ok
            && matches!(question, Question::Order(_))
            && self.shared.orders_lag.load(Ordering::SeqCst);
        let answer = if lags { None } else { self.answer(question) };
        let group = if asked.shard == 0 { &self.shared.ledger } else { &self.shared.meta };
        let level = group.lock().unwrap().directory().level();
        let ledger = self.shared.ledger.lock().unwrap();
        let reply = ReadReply {
            level,
            index: ledger.index(),
            time_ms: ledger.now().0,
            answer,
            ..Default::default()
        };
        Ok(Response::new(reply))
    }

    async fn read_each(
        &self,
        request: Request<ReadBatch>,
    ) -> Result<Response<Self::ReadEachStream>, Status> {
        if !Feature::GatheredReads.is_on_at(self.shared.meta.lock().unwrap().directory().level()) {
            return Err(Status::unimplemented("the last release has no such call"));
        }
        self.shared.batches_read.fetch_add(1, Ordering::SeqCst);
        let mut answers = Vec::new();
        for (place, read) in (0..).zip(request.into_inner().reads) {
            let reply = self.read(Request::new(read)).await;
            answers.push(ReadAnswer::new(place, reply.map(Response::into_inner)));
        }
        Ok(Response::new(futures::stream::iter(ReadAnswers::pack(answers)).map(Ok).boxed()))
    }
}

fn answer(id: u64, shared: &Shared, frame: &Frame) -> Result<Option<FrameAnswer>, Status> {
    let requests = shared.read(&frame.records);
    assert_eq!(requests.len(), usize::try_from(frame.count).unwrap());
    if frame.shard == 1 {
        let failed = || vec![Reply::Failure(Failure::NoLeader); requests.len()];
        let decided = || shared.direct(&requests);
        let replies = if shared.leads(id) { decided() } else { failed() };
        return Ok(Some(told(frame, &replies, shared)));
    }
    shared.frames.fetch_add(1, Ordering::SeqCst);
    if !shared.leads(id) {
        let replies = vec![Reply::Failure(Failure::NoLeader); requests.len()];
        return Ok(Some(told(frame, &replies, shared)));
    }
    let answers = |requests: &[_]| -> Vec<_> { shared.apply(requests) };
    let cut = || Err(Status::unavailable("the stream was cut on purpose"));
    let replies = match shared.next_fault() {
        Fault::None => answers(&requests),
        Fault::CutBefore => return cut(),
        Fault::CutAfter => {
            answers(&requests);
            return cut();
        }
        Fault::Fail(failure) => vec![Reply::Failure(failure); requests.len()],
        Fault::FailHalf(failure) => {
            let half = requests.iter().enumerate().map(|(place, request)| match place % 2 {
                0 => answers(std::slice::from_ref(request))[0],
                _ => Reply::Failure(failure),
            });
            half.collect()
        }
        Fault::ApplyAndFail(failure) => {
            answers(&requests);
            vec![Reply::Failure(failure); requests.len()]
        }
        Fault::Swallow => return Ok(None),
        Fault::Defer => {
            return Ok(Some(FrameAnswer { id: frame.id, goes_on: true, ..FrameAnswer::default() }));
        }
        Fault::Garble => {
            let mut garbled = told(frame, &answers(&requests), shared);
            garbled.answers.truncate(garbled.answers.len() - 1);
            return Ok(Some(garbled));
        }
    };
    Ok(Some(told(frame, &replies, shared)))
}

fn told(frame: &Frame, replies: &[Reply], shared: &Shared) -> FrameAnswer {
    let is_led_elsewhere = replies.contains(&Reply::Failure(Failure::NoLeader));
    FrameAnswer {
        id: frame.id,
        answers: reply::encode(replies.iter()).into(),
        leader: is_led_elsewhere.then(|| shared.leader()).flatten(),
        ..FrameAnswer::default()
    }
}

impl FakeNode {
    fn answer(&self, question: Question) -> Option<Told> {
        let ledger = self.shared.ledger.lock().unwrap();
        let mut bytes = Vec::new();
        match question {
            Question::Account(asked) => {
                let account = ledger.account(&AccountId::from_u128(sixteen(&asked.account)?))?;
                put_hot(&account, &mut bytes);
                Some(Told::Account(bytes.into()))
            }
            Question::Hold(asked) => {
                let hold = ledger.hold(&HoldId::from_u128(sixteen(&asked.hold)?))?;
                put_hot(&hold, &mut bytes);
                Some(Told::Hold(bytes.into()))
            }
            Question::Order(asked) => {
                self.shared.orders_read.fetch_add(1, Ordering::SeqCst);
                put_hot(&order(&ledger, OrderId::from_u128(sixteen(&asked.order)?))?, &mut bytes);
                Some(Told::Order(bytes.into()))
            }
            Question::Outcome(asked) => {
                let scoped: ScopedKey = get_hot(&asked.scoped_key).unwrap();
                let outcome = ledger.outcome(&scoped)?;
                reply::put(&Reply::Answer(ledger::Answer { outcome, replayed: true }), &mut bytes);
                Some(Told::Outcome(bytes.into()))
            }
            Question::Statement(asked) => {
                let page = statement(&ledger, &asked)?;
                self.shared.postings_sent.fetch_add(page.postings.len(), Ordering::SeqCst);
                Some(Told::Statement(page))
            }
            Question::Totals(asked) => totals(&ledger, &asked).map(Told::Totals),
            Question::Batch(_)
            | Question::Dated(_)
            | Question::TrialBalance(_)
            | Question::Group(_) => None,
            Question::Credentials(asked) => {
                let account = AccountId::from_u128(sixteen(&asked.account)?);
                let record = order(&ledger, customer_of(ledger::TenantId(asked.tenant), account))?;
                let body = products::customer::Body::of(&record);
                let live = body.credentials(Time(0)).map(|it| LiveCredential {
                    id: it.id.0,
                    expires_ms: it.expires.map_or(u64::MAX, |time| time.0),
                    needs_confirmation: false,
                });
                let credentials = live.collect();
                Some(Told::Credentials(CredentialsAnswer { credentials, lease: None }))
            }
            Question::Period(_) => Some(Told::IsSettled(true)),
            Question::Statements(asked) => Some(Told::Statements(statements(&ledger, &asked))),
            Question::Clock(_) => Some(Told::Clock(wire::proto::cluster::ClockAnswer {
                now_ms: ledger.now().0,
                ..Default::default()
            })),
            Question::Cut(asked) => {
                put_cold(ledger.cut_of(asked.cut)?, &mut bytes);
                Some(Told::Cut(bytes.into()))
            }
            Question::Directory(asked) => {
                let meta = self.shared.meta.lock().unwrap();
                let changes = meta.directory().changes(asked.after).take(asked.limit as usize);
                let changes = changes.map(|(version, name, record)| {
                    let mut bytes = Vec::new();
                    put_cold(&(name, version, record), &mut bytes);
                    bytes.into()
                });
                Some(Told::Directory(DirectoryPage {
                    aliases: Some(meta.directory().alias_count()),
                    version: meta.directory().version(),
                    changes: changes.collect(),
                    ..Default::default()
                }))
            }
            Question::CutPage(asked) => {
                let left = self.shared.pages_left.fetch_sub(1, Ordering::SeqCst);
                cut_page(&ledger, &asked).filter(|_| left > 0).map(Told::CutPage)
            }
            Question::Events(asked) => {
                let id = AccountId::from_u128(sixteen(&asked.account)?);
                let currency = ledger.account(&id)?.currency;
                let after = EventPlace { index: asked.after_index, number: asked.after_number };
                let filter = ledger::EventFilter::new(asked.without_postings);
                let events = ledger.events(id, after, filter, asked.limit as usize);
                Some(Told::Events(EventsPage::from(&EventPage { events, shard: 0, currency })))
            }
            Question::Bucket(asked) => {
                let id = AccountId::from_u128(u128::from_be_bytes(
                    asked.account[..].try_into().unwrap(),
                ));
                let found = ledger.pending_in(ledger::TenantId(asked.tenant), id);
                let (charges, units_minor) = (found.orders, found.balance.try_into().unwrap());
                Some(Told::Bucket(wire::proto::cluster::PendingBucket {
                    shard: 0,
                    charges,
                    units_minor,
                }))
            }
            Question::Children(scans) | Question::AuditRecords(scans) => {
                Some(children(&ledger, &scans))
            }
            Question::List(_) => Some(Told::List(wire::proto::cluster::ListRows::new(
                ledger::lists::Slice::<()>::EMPTY,
            ))),
            Question::Unclaimed(_) => Some(Told::CutPage(CutPage::default())),
            Question::Transfers(_) => Some(Told::Transfers(Default::default())),
            Question::Status(_) => Some(Told::Status(ReplicaStatus {
                node_id: self.id,
                leads: self.shared.leads(self.id),
                leader: self.shared.leader(),
                ..Default::default()
            })),
        }
    }
}

fn cut_page(ledger: &ledger::Ledger, asked: &CutPageQuestion) -> Option<CutPage> {
    let image = ledger.cut_image(asked.cut)?;
    let after = sixteen(&asked.after);
    // Small pages, so that a few accounts need several.
    let limit = 2;
    let mut rows = Vec::new();
    match asked.rows() {
        CutRows::Unspecified => return None,
        CutRows::Accounts => {
            for account in image.accounts_after(after.map(AccountId::from_u128), limit) {
                let mut bytes = Vec::new();
                put_hot(&account, &mut bytes);
                rows.push(bytes.into());
            }
        }
        CutRows::Holds => {
            for hold in image.holds_after(after.map(HoldId::from_u128), limit) {
                let mut bytes = Vec::new();
                put_hot(&hold, &mut bytes);
                rows.push(bytes.into());
            }
        }
    }
    Some(CutPage { more: rows.len() == limit, rows, prepared: Vec::new() })
}

fn statement(ledger: &ledger::Ledger, asked: &StatementQuestion) -> Option<StatementPage> {
    let id = AccountId::from_u128(sixteen(&asked.account)?);
    let account = ledger.account(&id)?;
    let before = match asked.before.as_ref() {
        [] if asked.until_ms > 0 => {
            let place = ledger.place_at(Time(asked.until_ms));
            let key = |(index, position)| PostingKey { account: id, index, position, line: 0 };
            place.map(|(place, _)| key(place))
        }
        [] => None,
        cursor => get_cursor(id, cursor),
    };
    let limit = usize::try_from(asked.limit).unwrap();
    let postings = ledger.postings(&id, before, limit);
    let more = postings.len() == limit;
    let page = Page { postings, more, shard: 0, currency: account.currency };
    Some(StatementPage::from(&page))
}

fn totals(ledger: &ledger::Ledger, asked: &StatementQuestion) -> Option<StatementTotals> {
    let sent = statement(ledger, asked)?;
    let mut postings = Page::read(&sent, AccountId::from_u128(sixteen(&asked.account)?))?.postings;
    let is_over = WantedPostings::of(asked).retain(&mut postings);
    let (mut kinds, mut totals, mut bytes) =
        (RepaymentKinds::default(), Totals::default(), Vec::new());
    for id in RepaymentKinds::needed(&postings) {
        kinds.add(&order(ledger, id)?);
    }
    totals.add(&postings, &kinds);
    put_cold(&totals, &mut bytes);
    let next = if is_over { Default::default() } else { sent.next };
    Some(StatementTotals { totals: bytes.into(), next })
}

fn statements(ledger: &ledger::Ledger, asked: &StatementsQuestion) -> StatementPages {
    assert!(asked.accounts.chunks(16).is_sorted_by(|one, next| one < next));
    let page = |id: &[u8]| {
        let (account, limit) = (id.to_vec().into(), asked.limit);
        let one = StatementQuestion { account, limit, ..StatementQuestion::default() };
        NewestPage { page: statement(ledger, &one) }
    };
    StatementPages { pages: asked.accounts.chunks(16).map(page).collect() }
}

fn children(ledger: &ledger::Ledger, scans: &[u8]) -> Told {
    let scans: Vec<ledger::ChildScan> = ledger::codec::get_cold(scans).unwrap();
    let found = |scan| ledger.recent_children(scan).into_iter().map(Some).chain([None]);
    let rows = scans.iter().flat_map(found).map(|row| {
        let mut bytes = Vec::new();
        ledger::codec::put_cold(&row, &mut bytes);
        bytes.into()
    });
    Told::Children(wire::proto::cluster::ChildRows { rows: rows.collect() })
}

/// An order, awake or dormant.
fn order(ledger: &ledger::Ledger, id: OrderId) -> Option<ledger::Order> {
    ledger.order(&id).cloned().or_else(|| {
        let newest = ledger.recent_children(&ledger::ChildScan::newest(id.dormant())).pop()?;
        ledger::Order::from_dormant(&newest.value).unwrap()
    })
}
