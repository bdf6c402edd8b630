//! Routes a gRPC call to its service. Nearly all calls are for `Payments` or `Envelopes`, so they bypass the
//! general router, which matches patterns and stores the match with each call.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use access::{Remote, TokenKind};
use futures::future::{BoxFuture, Either, ready};
use gateway::{AUTHORIZATION, Api, TENANT, deadline, refused};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use wire::Unary;
use wire::convert::Refusal;
use wire::proto::gateway::envelopes_server::{self, EnvelopesServer};
use wire::proto::gateway::payments_server::{self, PaymentsServer};
use wire::proto::v1;
use wire::proto::v1::personal_data_server::{self, PersonalDataServer};

use crate::AllowedHosts;
use crate::guard::Verified;
use crate::personal_data::Downloads;
use crate::renewal::{Renewal, follows_goaway};

type FutureOf<S> = <S as Service<Request<Body>>>::Future;

#[derive(Clone, Debug)]
pub(crate) struct Services {
    pub(crate) payments: PaymentsServer<Api>,
    pub(crate) envelopes: EnvelopesServer<Api>,
    pub(crate) others: Routes,
    pub(crate) api: Arc<Api>,
    pub(crate) hosts: AllowedHosts,
    pub(crate) downloads: Arc<Downloads>,
    pub(crate) renewal: Renewal,
}

impl Services {
    /// Assigns an anonymous connection to its caller's tenant. Until then calls are refused by their headers, so a peer without a
    /// key cannot make the API buffer its messages. Health and reflection need no key.
    fn identify(&self, call: &Request<Body>, remote: Option<&Remote>) -> Result<(), Refusal> {
        if let Some(remote) = remote
            && remote.is_anonymous()
            && call.uri().path().starts_with("/paycore.")
        {
            let header = |name: &str| call.headers().get(name).map(|value| value.as_bytes());
            // Over TLS a browser can post to this port too.
            self.hosts.check(None, header("origin"))?;
            remote.assign(self.api.access.grant(header(AUTHORIZATION), header(TENANT))?.tenant);
        }
        Ok(())
    }

    /// Refuses a caller without a valid credential, before its message is read.
    pub(crate) async fn authenticated(
        &self,
        mut call: Request<Body>,
    ) -> Result<Request<Body>, Status> {
        if !is_restricted(&call) {
            return self.identify(&call, call.extensions().get()).map(|()| call).map_err(refused);
        }
        let header = |name: &str| call.headers().get(name).map(|value| value.as_bytes().to_vec());
        let [origin, timeout, secret, tenant] =
            ["origin", deadline::TIMEOUT, AUTHORIZATION, TENANT].map(header);
        self.hosts.check(None, origin.as_deref()).map_err(refused)?;
        let deadline = deadline::of_header(timeout.as_deref()).map_err(refused)?;
        let grant =
            self.api.verify(&secret.unwrap_or_default(), tenant.as_deref(), deadline).await?;
        call.extensions_mut().insert(Verified(grant));
        Ok(call)
    }

    #[inline]
    pub(crate) fn route(&mut self, call: Request<Body>) -> FutureOf<Self> {
        match call.uri().path().split('/').nth(1) {
            Some(payments_server::SERVICE_NAME) => Either::Left(self.payments.call(call)),
            Some(envelopes_server::SERVICE_NAME) => Either::Right(self.envelopes.call(call)),
            // It calls the other services, so it cannot be one of them.
            Some(personal_data_server::SERVICE_NAME) => {
                Either::Right(PersonalDataServer::new(self.clone()).call(call))
            }
            _ => Either::Right(Box::pin(self.others.call(call))),
        }
    }
}

/// Whether a call of the API has a restricted credential. Health and reflection ignore credentials.
fn is_restricted(call: &Request<Body>) -> bool {
    let authorization = call.headers().get(AUTHORIZATION);
    authorization.is_some_and(|header| TokenKind::of_header(header.as_bytes()).is_some())
        && call.uri().path().starts_with("/paycore.")
}

impl Service<Request<Body>> for Services {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<
        FutureOf<PaymentsServer<Api>>,
        BoxFuture<'static, Result<Response<Body>, Infallible>>,
    >;

    /// The inner services are always ready.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, call: Request<Body>) -> Self::Future {
        let remote = call.extensions().get::<Remote>();
        if let Some(remote) = remote {
            remote.note_movable(|| follows_goaway(call.headers()));
        }
        if call.uri().path() == v1::SignedRequest::PATH {
            let sent = self.clone().send_signed(call);
            Either::Right(Box::pin(async { Ok(sent.await.unwrap_or_else(Status::into_http)) }))
        } else if is_restricted(&call) {
            let guarded = self.clone().guard(call);
            Either::Right(Box::pin(async { Ok(guarded.await.unwrap_or_else(Status::into_http)) }))
        } else if let Err(refusal) = self.identify(&call, remote) {
            Either::Right(Box::pin(ready(Ok(refused(refusal).into_http()))))
        } else {
            self.route(call)
        }
    }
}
