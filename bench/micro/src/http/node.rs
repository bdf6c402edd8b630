//! A node with one real ledger and without Raft. It answers only what the counted calls ask.

use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::SystemTime;

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use ledger::batch::{get_record, records};
use ledger::codec::put_hot;
use ledger::{AccountId, Batch, Books, LEVEL_MAX, Ledger, OrderId, Shards, Time};
use products::Business;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status, Streaming};
use wire::Reply;
use wire::convert::{Page, sixteen};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_server::{Shard, ShardServer};
use wire::proto::cluster::{
    DirectoryPage, Frame, FrameAnswer, ReadAnswer, ReadAnswers, ReadBatch, ReadReply, ReadRequest,
    ReplicaStatus, StatementPage,
};

use super::{listen, new_runtime};

pub(super) const ID: u64 = 1;

/// Serves until the process ends. Returns the node's address.
pub(super) fn start(shards: Shards) -> String {
    let mut ledger = Ledger::new(Books { shard: 0, shards }).with_products(&Business);
    ledger.start_at_level(LEVEL_MAX).expect("this build's level");
    let service = ShardServer::new(Node(Arc::new(Mutex::new(ledger))));
    let runtime = new_runtime();
    let listener = listen(&runtime);
    let address = listener.local_addr().expect("it is bound").to_string();
    thread::spawn(move || {
        let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
        runtime.block_on(Server::builder().serve_with_incoming(service, incoming))
    });
    address
}

#[derive(Clone)]
struct Node(Arc<Mutex<Ledger>>);

#[tonic::async_trait]
impl Shard for Node {
    type SessionStream = BoxStream<'static, Result<FrameAnswer, Status>>;
    type ReadEachStream = BoxStream<'static, Result<ReadAnswers, Status>>;

    async fn session(
        &self,
        frames: Request<Streaming<Frame>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let node = self.clone();
        Ok(Response::new(frames.into_inner().map_ok(move |frame| node.apply(&frame)).boxed()))
    }

    async fn read(&self, request: Request<ReadRequest>) -> Result<Response<ReadReply>, Status> {
        let ledger = self.ledger();
        Ok(Response::new(ReadReply {
            index: ledger.index(),
            time_ms: ledger.now().0,
            level: LEVEL_MAX,
            answer: request.into_inner().question.and_then(|it| answer(&ledger, it)),
            ..ReadReply::default()
        }))
    }

    async fn read_each(
        &self,
        request: Request<ReadBatch>,
    ) -> Result<Response<Self::ReadEachStream>, Status> {
        let mut answers = Vec::new();
        for (place, read) in (0..).zip(request.into_inner().reads) {
            let reply = self.read(Request::new(read)).await;
            answers.push(ReadAnswer::new(place, reply.map(Response::into_inner)));
        }
        Ok(Response::new(futures::stream::iter([Ok(ReadAnswers { answers })]).boxed()))
    }
}

impl Node {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().expect("no other call has panicked")
    }

    fn apply(&self, frame: &Frame) -> FrameAnswer {
        let requests = records(&frame.records).enumerate().map(|(place, record)| {
            get_record(record.expect("a whole record"), place).expect("a sound record")
        });
        let now = SystemTime::UNIX_EPOCH.elapsed().expect("it is after 1970").as_millis();
        let now = Time(now.try_into().expect("a time of our age"));
        let batch = Batch::new(now, requests.collect()).expect("a small batch");
        let mut ledger = self.ledger();
        let (index, fetched) = (ledger.index().saturating_add(1), ledger.begin_fetch());
        let decided = ledger.apply(index, &batch, &fetched);
        let answers = decided.answers.iter().map(|it| it.now().expect("one shard never defers"));
        let replies: Vec<_> = answers.map(Reply::Answer).collect();
        let answers = wire::reply::encode(replies.iter()).into();
        FrameAnswer { id: frame.id, answers, ..FrameAnswer::default() }
    }
}

fn answer(ledger: &Ledger, question: Question) -> Option<Answer> {
    let mut bytes = Vec::new();
    Some(match question {
        Question::Status(_) => {
            Answer::Status(ReplicaStatus { node_id: ID, leads: true, ..ReplicaStatus::default() })
        }
        Question::Directory(_) => {
            Answer::Directory(DirectoryPage { aliases: Some(0), ..DirectoryPage::default() })
        }
        Question::Account(asked) => {
            put_hot(&ledger.account(&AccountId::from_u128(sixteen(&asked.account)?))?, &mut bytes);
            Answer::Account(bytes.into())
        }
        Question::Order(asked) => {
            put_hot(ledger.order(&OrderId::from_u128(sixteen(&asked.order)?))?, &mut bytes);
            Answer::Order(bytes.into())
        }
        Question::Statement(asked) => {
            let account = AccountId::from_u128(sixteen(&asked.account)?);
            let postings = ledger.postings(&account, None, asked.limit as usize);
            let currency = ledger.account(&account)?.currency;
            let page = Page { postings, more: true, shard: 0, currency };
            Answer::Statement(StatementPage::from(&page))
        }
        _ => return None,
    })
}
