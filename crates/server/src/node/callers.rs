//! What the services of a node's port learn from a caller's certificate.

use access::Shown;
use access::tls::Role;
use consensus::Certified;
use tonic::service::Interceptor;
use tonic::{Request, Status};

/// Restricts the peer service to node certificates, and passes on which node is calling. A gateway
/// must not act as a replica, nor one node as another.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodesOnly {
    pub(super) with_tls: bool,
}

impl Interceptor for NodesOnly {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        let shown = request.extensions().get::<access::Remote>().map(|remote| remote.shown);
        self.admit(request, shown)
    }
}

impl NodesOnly {
    fn admit(&self, mut request: Request<()>, shown: Option<Shown>) -> Result<Request<()>, Status> {
        let Shown { role, node, .. } = shown.unwrap_or_default();
        if !self.with_tls || role == Some(Role::Node) {
            request.extensions_mut().insert(Certified { node });
            return Ok(request);
        }
        tracing::warn!(?role, "refused a call to the peer service: the caller is not a node");
        Err(Status::unauthenticated("the peer service accepts only node certificates"))
    }
}

/// Passes the caller's certificate on to the audit log.
pub(super) fn show_certificate(mut request: Request<()>) -> Result<Request<()>, Status> {
    let remote = request.extensions().get::<access::Remote>();
    if let Some(certificate) = remote.and_then(|remote| remote.shown.certificate) {
        request.extensions_mut().insert(certificate);
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lanes_between_nodes_are_for_nodes_alone() {
        let passes = |with_tls, shown: Option<Shown>| {
            let passed = NodesOnly { with_tls }.admit(Request::new(()), shown).ok()?;
            Some(passed.extensions().get::<Certified>()?.node)
        };
        let shown = |role| Some(Shown { role, node: Some(2), certificate: None });
        assert_eq!(passes(true, shown(Some(Role::Node))), Some(Some(2)));
        for other in [shown(Some(Role::Gateway)), shown(Some(Role::Client)), shown(None), None] {
            assert_eq!(passes(true, other), None, "{other:?}");
        }
        assert_eq!(passes(false, None), Some(None));
    }
}
