//! gRPC services by their names. tonic's own router would match a pattern for each call, and store the match with it.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;

use futures::future::BoxFuture;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response};
use tonic::server::NamedService;

pub(crate) type Reply = BoxFuture<'static, Result<Response<Body>, Infallible>>;

type Handler = Arc<dyn Fn(Request<Body>) -> Reply + Send + Sync>;

#[derive(Clone, Default)]
pub(crate) struct ByName(BTreeMap<&'static str, Handler>);

impl ByName {
    /// The service must always be ready, as generated ones are.
    pub(crate) fn add_service<S>(mut self, service: S) -> Self
    where
        S: Service<Request<Body>, Future = Reply> + NamedService + Clone + Send + Sync + 'static,
    {
        self.0.insert(S::NAME, Arc::new(move |call| service.clone().call(call)));
        self
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Handler> {
        self.0.get(name)
    }
}

impl fmt::Debug for ByName {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_list().entries(self.0.keys()).finish()
    }
}
