//! Sends a step's request over HTTP, or as the gRPC call that it stands for.

use protox::prost_reflect::{DynamicMessage, MethodDescriptor};
use serde_json::{Value, json};
use transcode::{Json, Verb};
use wire::status::DecodedStatus;

use super::Site;
use crate::script::{Answer, Request};
use crate::writes::connection::{Connection, Gateway, methods};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    Http,
    Grpc,
}

pub(super) struct Transports {
    http: String,
    grpc: Connection,
}

impl Transports {
    pub(super) fn new(site: &Site) -> Self {
        let (grpc, http) = (site.cluster.endpoint.clone(), site.cluster.http.clone());
        let (bank, operator) = (site.bank.clone(), site.keys[0].clone());
        Self { grpc: Connection::new(&Gateway { grpc, http: http.clone(), bank, operator }), http }
    }

    pub(super) fn send(&self, over: Transport, method: &str, request: &Request) -> Answer {
        let method = methods().iter().find(|it| it.name() == method).unwrap();
        match over {
            Transport::Http => request.send(&self.http),
            Transport::Grpc => self.call(method, message(method, request), request),
        }
    }

    /// Calls an RPC with the headers of a request. The answer has the form that HTTP would give it.
    pub(super) fn call(
        &self,
        method: &MethodDescriptor,
        message: DynamicMessage,
        request: &Request,
    ) -> Answer {
        let answer = self.grpc.send(method, message, &request.headers);
        answer.map(|message| Json((&message).into()).to_value().unwrap()).map_err(|status| {
            match DecodedStatus::read(&status) {
                DecodedStatus::Coded { entry, message, metadata, .. } => {
                    let metadata =
                        metadata.into_iter().map(|(name, value)| (name, Value::from(value)));
                    let metadata = serde_json::Map::from_iter(metadata);
                    json!({ "code": entry.code, "detail": message, "metadata": metadata })
                }
                DecodedStatus::NotConnected { .. } | DecodedStatus::Foreign { .. } => {
                    json!(status.to_string())
                }
            }
        })
    }
}

/// The verb and path of a method's derived route, such as `GET /v1/charges/{id}`.
pub(super) fn route_of(method: &str) -> Option<String> {
    let route = transcode::routes().iter().find(|route| route.method.name() == method)?;
    Some(format!("{} {}", if route.verb == Verb::Get { "GET" } else { "POST" }, route.path()))
}

fn message(method: &MethodDescriptor, request: &Request) -> DynamicMessage {
    let (path, query) = request.path.split_once('?').unwrap_or((&request.path, ""));
    let segments: Vec<_> = path.split(['/', ':']).collect();
    if let ("DownloadBill", [_, _, _, account, _, date, ..]) = (method.name(), &segments[..]) {
        let kind = query.trim_start_matches("kind=").to_uppercase();
        let text = format!("account: '{account}' date: '{date}' kind: BILL_KIND_{kind}");
        return DynamicMessage::parse_text_format(method.input(), &text).unwrap();
    }
    if let ("DownloadPersonalData", [_, _, _, account, ..]) = (method.name(), &segments[..]) {
        let text = format!("account: '{account}'");
        return DynamicMessage::parse_text_format(method.input(), &text).unwrap();
    }
    let route = transcode::routes().iter().find(|it| it.method.name() == method.name()).unwrap();
    let pairs = route.path().split(['/', ':']).zip(segments);
    let ids: Vec<_> = pairs.filter(|(name, _)| name.starts_with('{')).map(|(_, id)| id).collect();
    let (key, body) = (request.idempotency_key.clone(), request.body.clone().unwrap_or_default());
    let decoded = route.decode(&ids, query, Some(key), body.as_bytes());
    decoded.unwrap_or_else(|why| panic!("{path} {body}: {why}")).message.reflected().unwrap()
}
