//! Which gRPC service takes a call. Nearly all calls are payments, and those go past the general router: it matches patterns, and keeps
//! what it matched with each call.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures::future::Either;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use wire::proto::gateway::payments_server::{PaymentsServer, SERVICE_NAME};

use crate::grpc::Doors;

type FutureOf<S> = <S as Service<Request<Body>>>::Future;

/// All services of a gateway.
#[derive(Clone, Debug)]
pub(crate) struct Services {
    pub(crate) payments: PaymentsServer<Doors>,
    pub(crate) others: Routes,
}

impl Service<Request<Body>> for Services {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<FutureOf<PaymentsServer<Doors>>, Pin<Box<FutureOf<Routes>>>>;

    /// As both of its parts, it is always ready.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, call: Request<Body>) -> Self::Future {
        if call.uri().path().split('/').nth(1) == Some(SERVICE_NAME) {
            Either::Left(self.payments.call(call))
        } else {
            Either::Right(Box::pin(self.others.call(call)))
        }
    }
}
