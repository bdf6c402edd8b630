//! A program's call in each of its five forms, and the transfers and lookups in it.

use hyper::body::Bytes;
use hyper::http::request::Parts;
use hyper::{Method, header};
use prost::Message;
use reqwest::Url;
use serde_json::{Value, json};
use wire::Unary;
use wire::proto::v1;

use crate::api::Json;

pub(super) const SESSION_PATH: &str = "/paycore.v1.Payments/Session";

/// A gRPC message follows a compression flag and its length in four bytes.
pub(super) const PREFIX_BYTES: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Http,
    HttpBatch,
    Grpc,
    GrpcBatch,
    /// One frame of a session. It goes to the gateway as a session of its own.
    Frame,
}

impl Form {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Http => "HTTP",
            Self::HttpBatch => "HTTP batch",
            Self::Grpc => "gRPC",
            Self::GrpcBatch => "gRPC batch",
            Self::Frame => "gRPC session",
        }
    }

    pub(super) const fn is_grpc(self) -> bool {
        !matches!(self, Self::Http | Self::HttpBatch)
    }
}

/// A transfer, or the lookup of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Request {
    /// Its position in the batch or frame.
    pub(super) place: usize,
    pub(super) is_lookup: bool,
    pub(super) payer: String,
    pub(super) key: String,
}

impl Request {
    fn new(place: usize, payer: &str, key: &str) -> Self {
        let payer = payer.trim_start_matches("accounts/").to_ascii_lowercase();
        Self { place, is_lookup: false, payer, key: key.to_owned() }
    }

    fn lookup(payer: &str, key: &str) -> Self {
        Self { is_lookup: true, ..Self::new(0, payer, key) }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) form: Form,
    pub(super) head: Parts,
    pub(super) body: Bytes,
}

impl Call {
    pub(super) fn new(mut head: Parts, body: Bytes, is_grpc: bool) -> Self {
        let form = match (is_grpc, head.uri.path()) {
            (true, SESSION_PATH) => Form::Frame,
            (true, v1::SubmitBatchRequest::PATH) => Form::GrpcBatch,
            (true, _) => Form::Grpc,
            (false, "/v1/batches") => Form::HttpBatch,
            (false, _) => Form::Http,
        };
        // The body has been read and may change, and the answer must be readable.
        for name in [
            header::CONTENT_LENGTH,
            header::TRANSFER_ENCODING,
            header::EXPECT,
            header::ACCEPT_ENCODING,
        ] {
            head.headers.remove(name);
        }
        Self { form, head, body }
    }

    /// Empty for any other call, and for a malformed one, which the gateway will refuse.
    pub(super) fn requests(&self) -> Vec<Request> {
        let found = match self.form {
            Form::Http => self.http_request().map(|request| vec![request]),
            Form::Grpc => self.grpc_request().map(|request| vec![request]),
            Form::HttpBatch => self.http_batch(),
            Form::GrpcBatch => {
                decode(&self.body).map(|batch: v1::SubmitBatchRequest| transfers(&batch.requests))
            }
            Form::Frame => {
                decode(&self.body).map(|frame: v1::SessionRequest| transfers(&frame.requests))
            }
        };
        found.unwrap_or_default()
    }

    /// The batch with only some of its requests. The others become empty, so that every outcome keeps its place.
    /// `None` for a single call that is not kept.
    pub(super) fn keeping(&self, is_kept: impl Fn(usize) -> bool) -> Option<Self> {
        fn blank<T: Clone>(requests: &mut [T], empty: &T, is_kept: impl Fn(usize) -> bool) {
            let dropped = requests.iter_mut().enumerate().filter(|(place, _)| !is_kept(*place));
            dropped.for_each(|(_, request)| request.clone_from(empty));
        }
        let body = match self.form {
            Form::Http | Form::Grpc => is_kept(0).then(|| self.body.clone())?,
            Form::HttpBatch => {
                let mut batch = self.json()?;
                blank(batch.get_mut("requests")?.as_array_mut()?, &json!({}), is_kept);
                batch.to_string().into()
            }
            Form::GrpcBatch => {
                let mut batch: v1::SubmitBatchRequest = decode(&self.body)?;
                blank(&mut batch.requests, &v1::Request::default(), is_kept);
                encode(&batch)
            }
            Form::Frame => {
                let mut frame: v1::SessionRequest = decode(&self.body)?;
                blank(&mut frame.requests, &v1::Request::default(), is_kept);
                encode(&frame)
            }
        };
        Some(Self { body, ..self.clone() })
    }

    fn json(&self) -> Option<Value> {
        serde_json::from_slice(&self.body).ok()
    }

    fn http_request(&self) -> Option<Request> {
        match (&self.head.method, self.head.uri.path()) {
            (&Method::POST, "/v1/transfers") => {
                let key = self.head.headers.get("idempotency-key").map(|key| key.as_bytes());
                let key = String::from_utf8_lossy(key.unwrap_or_default());
                Some(Request::new(0, self.json()?.text("/debit_account"), key.trim_matches('"')))
            }
            (&Method::GET, "/v1/outcomes") => {
                let url =
                    Url::parse(&format!("http://gateway/?{}", self.head.uri.query()?)).ok()?;
                let value = |name: &str| Some(url.query_pairs().find(|(it, _)| it == name)?.1);
                Some(Request::lookup(&value("subject")?, &value("idempotency_key")?))
            }
            _ => None,
        }
    }

    fn http_batch(&self) -> Option<Vec<Request>> {
        let request = |(place, item): (usize, &Value)| {
            let payer = item.pointer("/transfer/debit_account")?.as_str()?;
            Some(Request::new(place, payer, item.text("/idempotency_key")))
        };
        let batch = self.json()?;
        Some(batch.get("requests")?.as_array()?.iter().enumerate().filter_map(request).collect())
    }

    fn grpc_request(&self) -> Option<Request> {
        match self.head.uri.path() {
            v1::TransferRequest::PATH => {
                let transfer: v1::TransferRequest = decode(&self.body)?;
                Some(Request::new(0, &transfer.debit_account, &transfer.idempotency_key))
            }
            v1::LookupOutcomeRequest::PATH => {
                let lookup: v1::LookupOutcomeRequest = decode(&self.body)?;
                Some(Request::lookup(&lookup.subject, &lookup.idempotency_key))
            }
            _ => None,
        }
    }
}

fn transfers(requests: &[v1::Request]) -> Vec<Request> {
    let transfer = |(place, request): (usize, &v1::Request)| {
        let Some(v1::request::Command::Transfer(transfer)) = &request.command else { return None };
        Some(Request::new(place, &transfer.debit_account, &transfer.idempotency_key))
    };
    requests.iter().enumerate().filter_map(transfer).collect()
}

/// Decodes a gRPC body of one message.
pub(super) fn decode<T: Message + Default>(body: &[u8]) -> Option<T> {
    T::decode(body.get(PREFIX_BYTES..)?).ok()
}

pub(super) fn encode(message: &impl Message) -> Bytes {
    let length = u32::try_from(message.encoded_len()).expect("a message has a few MiB at most");
    [&[0], length.to_be_bytes().as_slice(), &message.encode_to_vec()].concat().into()
}
