//! Keeps a request from a gateway that is too old for it.
//!
//! Such a gateway would drop the request's [`Additions`] and execute the rest. So a request that has any travels only on a
//! connection whose gateway has [confirmed](crate::reflection) them. A request that has none never comes here.
//!
//! The guarantee ends where one connection leads to several gateways, as through a proxy that balances single calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use tonic::{Code, ConnectError, Request, Status};
use wire::additions::{self, Additions};
use wire::convert::Refusal;
use wire::{Encoded, audit_log, status};

use crate::client::Client;
use crate::error::Error;
use crate::reflection::Unconfirmed;

/// The position of a gateway, and the number of a connection to it if they are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Link {
    gateway: usize,
    connection: Option<u64>,
}

impl Client {
    /// Finds a gateway that knows all of the names, and makes it the one in use. Whatever the error, nothing was sent.
    async fn find_gateway(&self, names: &[&str]) -> Result<Link, Status> {
        let (mut causes, mut is_too_old) = (Vec::new(), false);
        for gateway in self.gateways().in_turn() {
            match self.confirm(gateway, names).await {
                Ok(connection) => {
                    if !causes.is_empty() {
                        self.gateways().move_to(gateway);
                    }
                    return Ok(Link { gateway, connection });
                }
                Err(why) => {
                    is_too_old |= !matches!(why, Unconfirmed::Unreachable(_));
                    causes.push(describe(&self.gateways().at(gateway).name, &why, names));
                }
            }
        }
        let causes = causes.join("; ");
        Err(if is_too_old {
            status::refusal(&Refusal::GatewayTooOld(causes))
        } else {
            unsent(causes)
        })
    }

    /// Makes one attempt, at a gateway that knows the additions. `send` gets its position, and the request as a stream.
    pub(crate) async fn send_if_known<R, F: Future<Output = Result<R, Status>>>(
        &self,
        request: Request<Encoded>,
        additions: &Additions,
        send: impl Fn(usize, Request<BoxStream<'static, Encoded>>) -> F,
    ) -> Result<R, Status> {
        let (metadata, extensions, message) = request.into_parts();
        loop {
            let link = self.find_gateway(additions.names()).await?;
            let connections = self.gateways().at(link.gateway).connections.clone();
            let was_withheld = Arc::new(AtomicBool::new(false));
            let (withheld, has_additions) = (Arc::clone(&was_withheld), !additions.is_empty());
            // The call itself may make the channel reconnect. Its body is read only once it has a connection, so that is the time
            // to check. A gateway does nothing for a call without a message.
            let body = stream::iter([message.clone()]).filter(move |_| {
                let is_safe = !has_additions || connections.latest() == link.connection;
                withheld.store(!is_safe, Ordering::SeqCst);
                std::future::ready(is_safe)
            });
            let request = Request::from_parts(metadata.clone(), extensions.clone(), body.boxed());
            let reply = send(link.gateway, request).await;
            if !was_withheld.load(Ordering::SeqCst) {
                return reply;
            }
        }
    }

    /// Turns the status of a gateway that lacks a method into a refusal, or into a retry if another has it.
    pub(crate) async fn explain_missing_method(&self, path: &str, status: Status) -> Status {
        // A gateway's router gives no message. Any other source of this code proves nothing about the outcome.
        if status.code() != Code::Unimplemented || !status.message().is_empty() {
            return status;
        }
        let method = path.trim_start_matches('/').replace('/', ".");
        match self.find_gateway(&[&method]).await {
            Ok(_) => unsent(format!("the gateway that was called does not serve {method}")),
            Err(status) => status,
        }
    }
}

/// Where a session's stream leads.
pub(crate) struct Destination {
    client: Client,
    /// `None` if the channel reconnected while the stream was opened, so that it may be on either connection.
    link: Option<Link>,
}

/// What a session does with a frame that has additions.
pub(crate) enum Verdict {
    Send,
    /// Another stream may be able to take it.
    Reopen,
    Refuse(Error),
}

impl Destination {
    /// `connection` is the channel's from before the stream was opened.
    pub(crate) fn opened(client: Client, gateway: usize, connection: Option<u64>) -> Self {
        let is_certain = client.gateways().at(gateway).connections.latest() == connection;
        Self { link: is_certain.then_some(Link { gateway, connection }), client }
    }

    /// Whether a new stream may lead to another gateway behind the same address.
    pub(crate) fn may_be_balanced(&self) -> bool {
        !self.client.gateways().are_several()
    }

    /// Decides about a frame. Returns `None` if it can be sent at once.
    pub(crate) fn check(&self, additions: &Additions) -> Option<BoxFuture<'static, Verdict>> {
        let mut additions = additions.clone();
        self.client.credentials().find_additions(&mut additions);
        let is_known = |link: Link| {
            self.client.gateways().at(link.gateway).known.has(link.connection, additions.names())
        };
        if additions.is_empty() || self.link.is_some_and(is_known) {
            return None;
        }
        let (client, own) = (self.client.clone(), self.link);
        let verdict = async move {
            match client.find_gateway(additions.names()).await {
                Ok(link) if Some(link) == own => Verdict::Send,
                Err(status) if is_too_old(&status) => Verdict::Refuse(Error::of_status(&status)),
                Ok(_) | Err(_) => Verdict::Reopen,
            }
        };
        Some(verdict.boxed())
    }
}

fn is_too_old(status: &Status) -> bool {
    Error::of_status(status).code() == Some(Refusal::GatewayTooOld(String::new()).code())
}

/// A status that is read as [`Error::NotConnected`].
fn unsent(message: String) -> Status {
    let mut status = Status::unavailable(message.clone());
    status.set_source(Arc::new(ConnectError(message.into())));
    status
}

fn describe(gateway: &str, why: &Unconfirmed<'_>, asked: &[&str]) -> String {
    let list = |names: &[&str]| {
        let names = names.iter().map(|name| match *name {
            additions::REASON => format!("the header `{}`", audit_log::REASON),
            name => format!("`{}`", name.trim_start_matches("paycore.v1.")),
        });
        names.collect::<Vec<_>>().join(", ")
    };
    match why {
        Unconfirmed::Lacks(names) => format!("{gateway} does not know {}", list(names)),
        Unconfirmed::NoReflection => format!(
            "{gateway} cannot confirm that it knows {} (a proxy must pass on gRPC server reflection)",
            list(asked)
        ),
        Unconfirmed::Unreachable(why) => format!("{gateway} cannot be reached: {why}"),
    }
}
