//! An OTLP collector that keeps every span.

use std::sync::{Arc, Mutex};

use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{
    TraceService, TraceServiceServer,
};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::trace::v1::Span;
use tokio::runtime::Runtime;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::{Identity, Server, ServerTlsConfig};
use tonic::{Request, Response, Status};

/// Every received span, with the role of its sender.
#[derive(Clone, Default)]
pub(crate) struct Collector(pub(crate) Arc<Mutex<Vec<(String, Span)>>>);

#[tonic::async_trait]
impl TraceService for Collector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        for process in request.into_inner().resource_spans {
            let about = process.resource.unwrap_or_default().attributes;
            let role = about.iter().find(|pair| pair.key == "paycore.role").unwrap();
            let role = format!("{:?}", role.value);
            let role = ["gateway", "node"].into_iter().find(|known| role.contains(known)).unwrap();
            let spans = process.scope_spans.into_iter().flat_map(|scope| scope.spans);
            self.0.lock().unwrap().extend(spans.map(|span| (role.to_owned(), span)));
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

impl Collector {
    /// Listens on a free port for as long as the runtime lives, and returns its address.
    pub(crate) fn serve(&self, runtime: &Runtime) -> String {
        self.serve_on(runtime, Server::builder(), "http")
    }

    pub(crate) fn serve_tls(&self, runtime: &Runtime, identity: Identity) -> String {
        let server = Server::builder().tls_config(ServerTlsConfig::new().identity(identity));
        self.serve_on(runtime, server.unwrap(), "https")
    }

    fn serve_on(&self, runtime: &Runtime, mut server: Server, scheme: &str) -> String {
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = format!("{scheme}://{}", listener.local_addr().unwrap());
        let service = TraceServiceServer::new(self.clone());
        runtime.spawn(
            server.add_service(service).serve_with_incoming(TcpListenerStream::new(listener)),
        );
        address
    }
}
