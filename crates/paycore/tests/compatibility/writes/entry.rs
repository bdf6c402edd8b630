//! Sends a call through each entry point, and gives all their answers one form.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use protox::prost_reflect::{self, DynamicMessage, FieldDescriptor};
use serde_json::{Value, json};
use transcode::Json;
use wire::catalogue::{self, Kind};
use wire::status::{DecodedStatus, REPLAYED};

use super::connection::{Connection, Gateway};
use super::script::{Call, KEY, methods, option};
use crate::stored::api::eventually;
use crate::support::PATIENCE;

/// Failures that depend on the machine's load, and not on the request.
const PASSING: [&str; 4] = ["NO_LEADER", "OUTCOME_UNKNOWN", "OVERLOADED", "RATE_LIMITED"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    Grpc,
    Batch,
    Stream,
    Http,
    HttpBatch,
}

impl Entry {
    pub(super) const ALL: [Self; 5] =
        [Self::Grpc, Self::Batch, Self::Stream, Self::Http, Self::HttpBatch];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Grpc => "grpc",
            Self::Batch => "batch",
            Self::Stream => "stream",
            Self::Http => "http",
            Self::HttpBatch => "http-batch",
        }
    }

    /// The entry point for single calls in the same protocol.
    pub(super) const fn single(self) -> Self {
        match self {
            Self::Grpc | Self::Batch | Self::Stream => Self::Grpc,
            Self::Http | Self::HttpBatch => Self::Http,
        }
    }

    pub(super) fn carries(self, call: &Call) -> bool {
        self == self.single() || self.batch_of(call, 0).is_some()
    }

    /// A batch of `copies` of the call, and the field of an item that holds it.
    fn batch_of(self, call: &Call, copies: usize) -> Option<(Call, FieldDescriptor)> {
        let carriers: &[_] = match self {
            Self::Stream => &[("Session", "requests")],
            Self::HttpBatch => &[("SubmitBatch", "requests")],
            _ => &[("SubmitBatch", "requests"), ("SubmitCreditBatch", "operations")],
        };
        carriers.iter().find_map(|(method, list)| {
            let method = methods()[*method].clone();
            let kind = method.input().get_field_by_name(list)?.kind();
            let mut item = DynamicMessage::new(kind.as_message()?.clone());
            let holds = |it: &FieldDescriptor| it.kind().as_message() == Some(&call.method.input());
            let field = kind.as_message()?.fields().find(holds)?;
            item.set_field(&field, prost_reflect::Value::Message(call.request.clone()));
            let items = vec![prost_reflect::Value::Message(item); copies];
            let mut request = DynamicMessage::new(method.input());
            request.set_field_by_name(list, prost_reflect::Value::List(items));
            if self == Self::Stream {
                request.set_field_by_name("timeout_ms", prost_reflect::Value::U32(30_000));
            }
            Some((Call { method, request }, field))
        })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Answer {
    /// The code and the message.
    pub(super) error: Option<(String, String)>,
    /// The response, as the HTTP API shows it.
    pub(super) body: Value,
    pub(super) is_replayed: bool,
    /// The status, unless it is the one that the error catalogue or the route prescribes.
    pub(super) odd_status: Option<String>,
}

impl Answer {
    pub(super) fn code(&self) -> &str {
        self.error.as_ref().map_or("", |(code, _)| code)
    }

    fn of_success(body: Value) -> Self {
        Self { is_replayed: body["replayed"] == true, body, ..Self::default() }
    }

    fn of_error(code: &Value, message: &Value, is_replayed: bool) -> Self {
        let [code, message] = [code, message].map(|it| it.as_str().unwrap_or_default().to_owned());
        Self { error: Some((code, message)), is_replayed, ..Self::default() }
    }

    /// From the answer to a batch, that to its last item.
    fn of_last_item(mut self) -> Self {
        if self.error.is_some() {
            self.odd_status = Some(format!("whole call {}", self.odd_status.unwrap_or_default()));
            return self;
        }
        let outcome = self.body["outcomes"].as_array().and_then(|all| all.last()).unwrap();
        let (status, body) = outcome.as_object().unwrap().iter().next().unwrap();
        if status == "posted" {
            return Self::of_success(body.clone());
        }
        let answer = Self::of_error(&body["code"], &body["message"], body["replayed"] == true);
        let is_final = catalogue::find(answer.code()).unwrap().kind == Kind::Rejection;
        let usual = if is_final { "rejected" } else { "failed" };
        // The last release has no such outcome, and the codes are compared anyway.
        let is_usual = status == usual || status == "key_in_use";
        Self { odd_status: (!is_usual).then(|| status.clone()), ..answer }
    }
}

pub(super) type Headers = Vec<(&'static str, String)>;

/// One thread's connection to a gateway.
pub(super) struct Link {
    grpc: Connection,
    http: String,
}

impl Link {
    pub(super) fn new(grpc: &str, http: &str) -> Self {
        let (grpc, http) = (grpc.to_owned(), http.to_owned());
        let (bank, operator) = Default::default();
        Self { grpc: Connection::new(&Gateway { grpc, http: http.clone(), bank, operator }), http }
    }

    /// Sends the call, or a batch of `copies` of it.
    pub(super) fn send(&self, by: Entry, call: &Call, copies: usize, headers: &Headers) -> Answer {
        eventually(call.method.name(), || {
            let answer = self.attempt(by, call, copies, headers);
            if PASSING.contains(&answer.code()) { Err(answer) } else { Ok(answer) }
        })
    }

    fn attempt(&self, by: Entry, call: &Call, copies: usize, headers: &Headers) -> Answer {
        let batch = || by.batch_of(call, copies).unwrap();
        match by {
            Entry::Grpc => self.grpc(call, headers),
            Entry::Batch | Entry::Stream => self.grpc(&batch().0, headers).of_last_item(),
            Entry::Http => self.http(call, to_json(&call.request), headers),
            Entry::HttpBatch => {
                let (batch, field) = batch();
                let body = json!({ "requests": vec![http_item(call, field.name()); copies] });
                self.http(&batch, body, headers).of_last_item()
            }
        }
    }

    fn grpc(&self, call: &Call, headers: &Headers) -> Answer {
        let headers = [headers.as_slice(), &[("grpc-timeout", "30S".to_owned())]].concat();
        let status = match self.grpc.send(&call.method, call.request.clone(), &headers) {
            Ok(response) => return Answer::of_success(json_of(&response)),
            Err(status) => status,
        };
        let DecodedStatus::Coded { entry, message, metadata, .. } = DecodedStatus::read(&status)
        else {
            panic!("{}: {status:?}", call.method.name());
        };
        let is_replayed = metadata.iter().any(|(name, _)| name == REPLAYED);
        let code = format!("{:?}", status.code());
        let is_usual = code.eq_ignore_ascii_case(&entry.grpc.replace('_', ""));
        let answer = Answer::of_error(&json!(entry.code), &json!(message), is_replayed);
        Answer { odd_status: (!is_usual).then_some(code), ..answer }
    }

    fn http(&self, call: &Call, mut body: Value, headers: &Headers) -> Answer {
        let rule = option(&call.method, "http").unwrap();
        let mut path = rule.get_field_by_name("post").unwrap().as_str().unwrap().to_owned();
        let mut take = |field: &str| body.as_object_mut().unwrap().remove(field);
        while let Some((start, end)) = path.find('{').zip(path.find('}')) {
            let value = take(path[start + 1..end].split('=').next().unwrap());
            path.replace_range(start..=end, value.as_ref().and_then(Value::as_str).unwrap_or("-"));
        }
        let key = take(KEY).map(|key| (KEY_HEADER, key.as_str().unwrap().to_owned()));
        let lines = headers.iter().chain(&key).map(|(name, value)| format!("{name}: {value}\r\n"));
        let (lines, body) = (lines.collect::<String>(), body.to_string());
        // Version 1.0 has no chunked responses.
        let request = format!(
            "POST {path} HTTP/1.0\r\nHost: {}\r\n{lines}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            self.http,
            body.len()
        );
        let mut stream = TcpStream::connect(&self.http).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        // The gateway may answer before it has read the whole body.
        let _cut_short = stream.write_all(request.as_bytes());
        let mut response = String::new();
        let _reset = stream.read_to_string(&mut response);
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let status: u16 = head.split(' ').nth(1).unwrap().parse().unwrap();
        let body: Value =
            serde_json::from_str(body).unwrap_or_else(|_| panic!("{path}: {response}"));
        let (answer, usual) = if status < 300 {
            let creates = rule.has_field_by_name("creates");
            (Answer::of_success(body), if creates { 201 } else { 200 })
        } else {
            let is_replayed = head.contains("idempotent-replayed: true");
            let answer = Answer::of_error(&body["code"], &body["detail"], is_replayed);
            let usual = catalogue::find(answer.code()).unwrap().http;
            (answer, usual)
        };
        Answer { odd_status: (status != usual).then(|| status.to_string()), ..answer }
    }
}

const KEY_HEADER: &str = "idempotency-key";

fn json_of(message: &DynamicMessage) -> Value {
    Json(message.into()).to_value().unwrap()
}

/// A request's JSON, without the fields that it leaves out.
fn to_json(request: &DynamicMessage) -> Value {
    fn prune(value: &mut Value) {
        let unset = [json!(""), json!(0), json!(false), json!([]), json!({}), json!("unspecified")];
        match value {
            Value::Array(items) => items.iter_mut().for_each(prune),
            Value::Object(fields) => fields.retain(|name, value| {
                prune(value);
                // Leg 0 must be written out.
                name == "leg" || !(value.is_null() || unset.contains(value))
            }),
            _ => {}
        }
    }
    let mut json = json_of(request);
    prune(&mut json);
    json
}

/// An item of `POST /v1/batches` has beside the body what a single call has in its header and path.
fn http_item(call: &Call, operation: &str) -> Value {
    let (mut item, mut body) = (json!({}), to_json(&call.request));
    for field in [KEY, "name"] {
        if let Some(value) = body.as_object_mut().unwrap().remove(field) {
            item[field] = value;
        }
    }
    item[operation] = body;
    item
}
