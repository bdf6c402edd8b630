//! Asks a gateway whether it knows a field, an enum value or a method.
//!
//! Every release serves gRPC server reflection to any caller, and looks up each of those by its full name. A yes is remembered for
//! the connection that gave it. A no is not: nothing else might use that connection, and show that the gateway was upgraded.

use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock};
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::Mutex;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;
use wire::Encoded;

use crate::client::Client;

const PATH: &str = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";

/// As long as a keep-alive ping may take. It leaves a call time for the next gateway.
const ANSWER_MAX: Duration = Duration::from_secs(3);

/// The part of `grpc.reflection.v1.ServerReflectionRequest` that is used.
#[derive(prost::Message)]
struct Question {
    #[prost(string, tag = "4")]
    file_containing_symbol: String,
}

/// The part of `grpc.reflection.v1.ServerReflectionResponse` that is used.
#[derive(prost::Message)]
struct Answer {
    #[prost(message, optional, tag = "4")]
    file_descriptor_response: Option<()>,
}

/// Why a request cannot go to a gateway.
pub(crate) enum Unconfirmed<'a> {
    Lacks(Vec<&'a str>),
    /// Something else answers for the gateway, such as a proxy that routes only paycore's own services.
    NoReflection,
    Unreachable(String),
}

/// The names that one gateway has confirmed.
#[derive(Debug, Default)]
pub(crate) struct Known {
    /// The number of a connection, and the names that were confirmed on it.
    names: RwLock<(u64, BTreeSet<String>)>,
    /// Held while asking, so that a burst of calls asks once.
    turn: Mutex<()>,
}

impl Known {
    pub(crate) fn has(&self, connection: Option<u64>, names: &[&str]) -> bool {
        let known = self.names.read().unwrap_or_else(PoisonError::into_inner);
        connection == Some(known.0) && names.iter().all(|name| known.1.contains(*name))
    }

    fn add(&self, connection: Option<u64>, names: &[&str]) {
        let Some(connection) = connection else { return };
        let mut known = self.names.write().unwrap_or_else(PoisonError::into_inner);
        if known.0 != connection {
            *known = (connection, BTreeSet::new());
        }
        known.1.extend(names.iter().map(|name| (*name).to_owned()));
    }
}

impl Client {
    /// Confirms that the gateway at a position knows all of the names. Returns the number of the connection for which that holds.
    pub(crate) async fn confirm<'a>(
        &self,
        position: usize,
        names: &[&'a str],
    ) -> Result<Option<u64>, Unconfirmed<'a>> {
        let gateway = self.gateways().at(position);
        let connection = gateway.connections.latest();
        if names.is_empty() || gateway.known.has(connection, names) {
            return Ok(connection);
        }
        let ask = async {
            // Calls on an uncounted channel cannot share an answer, so they need not wait for one.
            let _turn = match connection {
                Some(_) => Some(gateway.known.turn.lock().await),
                None => None,
            };
            loop {
                let connection = gateway.connections.latest();
                if gateway.known.has(connection, names) {
                    return Ok(connection);
                }
                self.look_up_all(position, names).await?;
                // After a reconnect, it is not certain which connection has answered.
                if gateway.connections.latest() == connection {
                    gateway.known.add(connection, names);
                    return Ok(connection);
                }
            }
        };
        let late = |_| Unconfirmed::Unreachable("no answer came in time".to_owned());
        tokio::time::timeout(ANSWER_MAX, ask).await.map_err(late)?
    }

    async fn look_up_all<'a>(
        &self,
        gateway: usize,
        names: &[&'a str],
    ) -> Result<(), Unconfirmed<'a>> {
        let answers = join_all(names.iter().map(|name| self.look_up(gateway, name))).await;
        let mut lacking = Vec::new();
        for (name, answer) in names.iter().zip(answers) {
            match answer {
                Ok(true) => {}
                Ok(false) => lacking.push(*name),
                Err(status) if status.code() == Code::Unimplemented => {
                    return Err(Unconfirmed::NoReflection);
                }
                Err(status) => return Err(Unconfirmed::Unreachable(status.message().to_owned())),
            }
        }
        if lacking.is_empty() { Ok(()) } else { Err(Unconfirmed::Lacks(lacking)) }
    }

    async fn look_up(&self, gateway: usize, name: &str) -> Result<bool, Status> {
        let question = Encoded::of(&Question { file_containing_symbol: name.to_owned() });
        let (mut grpc, path) = (self.grpc(gateway, PATH).await?, PathAndQuery::from_static(PATH));
        let codec = ProstCodec::<Encoded, Encoded>::default();
        match grpc.unary(Request::new(question), path, codec).await {
            Ok(answer) => Ok(answer.get_ref().read::<Answer>()?.file_descriptor_response.is_some()),
            Err(status) if status.code() == Code::NotFound => Ok(false),
            Err(status) => Err(status),
        }
    }
}
