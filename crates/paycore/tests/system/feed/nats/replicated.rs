//! A model of a replicated stream in NATS 2.10, which remembers a message's id before it decides
//! whether to store the message.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use super::Process;
use crate::feed::{ByAccount, add, expected, open_accounts, pay};
use crate::support::bank::Bank;
use crate::support::{Cluster, until};

const CREATED: &str = "2027-01-01T00:00:00Z";

/// The position of the message that the stream fails to store.
const DROPPED: usize = 20;

struct Message {
    subject: String,
    headers: String,
    body: String,
}

impl Message {
    fn header(&self, name: &str) -> Option<&str> {
        self.headers.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    fn to_json(&self) -> Value {
        let [hdrs, data] = [&self.headers, &self.body].map(|it| BASE64_STANDARD.encode(it));
        json!({ "subject": self.subject, "seq": 1, "time": CREATED, "hdrs": hdrs, "data": data })
    }
}

#[derive(Default)]
struct Server {
    stored: Vec<Message>,
    /// Each id's sequence, or 0 if its message was not stored.
    ids: BTreeMap<String, usize>,
    checkpoint: Option<Message>,
}

impl Server {
    fn answer(&mut self, message: Message) -> Value {
        let found = |message: Option<&Message>| {
            message.map_or_else(|| error(404, 10_037), |it| json!({ "message": it.to_json() }))
        };
        match message.subject.as_str() {
            "$JS.API.STREAM.MSG.GET.PAYCORE" => found(self.stored.last()),
            "$JS.API.STREAM.MSG.GET.KV_paycore_feed" => found(self.checkpoint.as_ref()),
            "$JS.API.STREAM.INFO.PAYCORE" => self.info("PAYCORE"),
            "$JS.API.STREAM.INFO.KV_paycore_feed" => self.info("KV_paycore_feed"),
            "$KV.paycore_feed.PAYCORE" => {
                self.checkpoint = Some(message);
                json!({ "stream": "KV_paycore_feed", "seq": 1 })
            }
            _ => self.store(message),
        }
    }

    fn info(&self, name: &str) -> Value {
        let config = json!({
            "name": name, "subjects": ["paycore.>"], "num_replicas": 3,
            "discard": "old", "retention": "limits", "storage": "file",
        });
        let state = json!({
            "messages": self.stored.len(), "bytes": 0, "consumer_count": 0,
            "first_seq": 1, "first_ts": CREATED, "last_seq": self.stored.len(), "last_ts": CREATED,
        });
        json!({ "config": config, "created": CREATED, "state": state })
    }

    fn store(&mut self, message: Message) -> Value {
        let id = message.header("Nats-Msg-Id").unwrap().to_owned();
        if let Some(sequence) = self.ids.get(&id) {
            return json!({ "stream": "PAYCORE", "seq": sequence, "duplicate": true });
        }
        self.ids.insert(id.clone(), 0);
        if self.ids.len() == DROPPED {
            return error(503, 10_008);
        }
        let last = self.stored.len().to_string();
        if message.header("Nats-Expected-Last-Sequence") != Some(last.as_str()) {
            return error(400, 10_071);
        }
        let last_id = self.stored.last().and_then(|last| last.header("Nats-Msg-Id"));
        if message.header("Nats-Expected-Last-Msg-Id").is_some_and(|id| Some(id) != last_id) {
            return error(400, 10_070);
        }
        self.stored.push(message);
        self.ids.insert(id, self.stored.len());
        json!({ "stream": "PAYCORE", "seq": self.stored.len() })
    }

    fn events(&self) -> ByAccount {
        let mut seen = ByAccount::new();
        for message in &self.stored {
            add(&mut seen, &serde_json::from_str(&message.body).unwrap());
        }
        seen
    }
}

fn error(code: u16, err_code: u16) -> Value {
    json!({ "error": { "code": code, "err_code": err_code, "description": "refused" } })
}

/// Speaks enough of the protocol for a client that only makes requests.
fn serve(mut socket: &TcpStream, server: &Mutex<Server>) -> io::Result<()> {
    socket.write_all(b"INFO {\"headers\":true,\"max_payload\":1048576}\r\n")?;
    let (mut reader, mut subscription) = (BufReader::new(socket), String::new());
    while let Some(line) = reader.by_ref().lines().next().transpose()? {
        let words: Vec<_> = line.split_whitespace().collect();
        let (subject, inbox, header_bytes, bytes) = match words[..] {
            ["PUB", subject, inbox, bytes] => (subject, inbox, "0", bytes),
            ["HPUB", subject, inbox, header_bytes, bytes] => (subject, inbox, header_bytes, bytes),
            ["SUB", _, id] => {
                id.clone_into(&mut subscription);
                continue;
            }
            ["PING"] => {
                socket.write_all(b"PONG\r\n")?;
                continue;
            }
            _ => continue,
        };
        let mut headers = io::read_to_string(reader.by_ref().take(bytes.parse().unwrap()))?;
        let body = headers.split_off(header_bytes.parse().unwrap());
        let message = Message { subject: subject.to_owned(), headers, body };
        let answer = server.lock().unwrap().answer(message).to_string();
        let reply = format!("MSG {inbox} {subscription} {}\r\n{answer}\r\n", answer.len());
        socket.write_all(reply.as_bytes())?;
    }
    Ok(())
}

#[test]
fn events_that_nats_calls_duplicates_without_storing_them_are_published_again() {
    let cluster = Cluster::builder().start();
    let bank = Bank::open(&cluster.endpoint);
    let accounts = open_accounts(&bank);
    pay(&bank, &accounts, 500);
    let events = expected(&bank, &accounts);
    let last_event = events.values().flatten().count();

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let words = format!("feed nats --nats-url nats://{}", listener.local_addr().unwrap());
    let server = Arc::new(Mutex::new(Server::default()));
    let served = Arc::clone(&server);
    std::thread::spawn(move || serve(&listener.accept()?.0, &served));
    let _feed = Process(cluster.command(&words).spawn().unwrap());

    until("every event is stored", || {
        (server.lock().unwrap().stored.len() >= last_event).then_some(())
    });
    assert!(server.lock().unwrap().events() == events);
}
