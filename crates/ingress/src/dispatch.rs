//! Routes a gRPC call to its service, through the guard if its credential is restricted.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use access::{Remote, TokenKind};
use futures::future::ready;
use gateway::{AUTHORIZATION, Api, TENANT, deadline, refused};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response};
use wire::Unary;
use wire::convert::Refusal;
use wire::proto::v1;
use wire::proto::v1::personal_data_server::{self, PersonalDataServer};

use crate::AllowedHosts;
use crate::by_name::{ByName, Reply};
use crate::guard::Verified;
use crate::personal_data::Downloads;
use crate::renewal::{Renewal, follows_goaway};

#[derive(Clone, Debug)]
pub(crate) struct Services {
    pub(crate) by_name: Arc<ByName>,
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

    pub(crate) fn route(&self, call: Request<Body>) -> Reply {
        let name = call.uri().path().split('/').nth(1).unwrap_or_default();
        // It calls the other services, so it cannot be one of them.
        if name == personal_data_server::SERVICE_NAME {
            return PersonalDataServer::new(self.clone()).call(call);
        }
        match self.by_name.get(name) {
            Some(service) => service(call),
            None => Box::pin(ready(Ok(Status::unimplemented("").into_http()))),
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
    type Future = Reply;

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
            Box::pin(async { Ok(sent.await.unwrap_or_else(Status::into_http)) })
        } else if is_restricted(&call) {
            let guarded = self.clone().guard(call);
            Box::pin(async { Ok(guarded.await.unwrap_or_else(Status::into_http)) })
        } else if let Err(refusal) = self.identify(&call, remote) {
            Box::pin(ready(Ok(refused(refusal).into_http())))
        } else {
            self.route(call)
        }
    }
}
