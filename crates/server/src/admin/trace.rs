//! Trace export by OTLP over gRPC. It is off unless `trace.otlp` names a collector.
//!
//! Spans go into a bounded queue. The OpenTelemetry SDK's thread sends them over a connection that
//! the admin thread drives. A slow or unreachable collector loses spans, but never delays requests.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use opentelemetry::{KeyValue, global};
use opentelemetry_otlp::{SpanExporter, WithExportConfig, WithTonicConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tonic::transport::{ClientTlsConfig, Endpoint};

use app::config::Trace;
use app::exit::Failure;

/// The timeout of one export.
const DELIVERY_MAX: Duration = Duration::from_secs(5);

/// The timeout of the final flush at shutdown.
const FLUSH_MAX: Duration = Duration::from_secs(2);

/// The tracer provider, if tracing is on.
pub(super) struct Traces(Option<SdkTracerProvider>);

impl Traces {
    /// Starts tracing if it is configured. Must be called on the runtime that drives the
    /// connection.
    pub(super) fn begin(
        settings: &Trace,
        about: &[(&'static str, String)],
    ) -> Result<Self, Failure> {
        let Some(collector) = &settings.otlp else { return Ok(Self(None)) };
        let exporter = exporter(collector, settings.ca.as_deref())
            .map_err(|why| Failure::config(format!("`trace.otlp` is `{collector}`: {why:#}")))?;
        let about =
            about.iter().map(|(key, value)| KeyValue::new(format!("paycore.{key}"), value.clone()));
        let resource = Resource::builder()
            .with_service_name("paycore")
            .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
            .with_attributes(about)
            .build();
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(exporter)
            .with_resource(resource)
            .build();
        global::set_tracer_provider(provider.clone());
        global::set_text_map_propagator(TraceContextPropagator::new());
        tracing::info!(%collector, ratio = settings.sample_ratio, "traces");
        Ok(Self(Some(provider)))
    }

    /// Flushes the remaining spans. Must not run on the admin thread, which drives the connection.
    pub(super) fn end(&mut self) {
        if let Some(provider) = self.0.take()
            && let Err(why) = provider.shutdown_with_timeout(FLUSH_MAX)
        {
            tracing::warn!(%why, "the last spans were not sent");
        }
    }
}

fn exporter(collector: &str, ca: Option<&Path>) -> anyhow::Result<SpanExporter> {
    let mut endpoint = Endpoint::from_shared(collector.to_owned())?.timeout(DELIVERY_MAX);
    if endpoint.uri().scheme_str() == Some("https") {
        let tls = ClientTlsConfig::new().trust_anchors(trusted(ca)?.roots).timeout(DELIVERY_MAX);
        endpoint = endpoint.tls_config(tls)?;
    } else {
        ensure!(ca.is_none(), "`trace.ca` is set, but the address has no TLS; use https://");
    }
    let channel = endpoint.connect_with_connector_lazy(app::outbound::connector(DELIVERY_MAX));
    let builder = SpanExporter::builder().with_tonic().with_channel(channel);
    Ok(builder.with_timeout(DELIVERY_MAX).build()?)
}

/// The CAs in the given file, or the system's if there is no file.
fn trusted(ca: Option<&Path>) -> anyhow::Result<RootCertStore> {
    let certificates: Vec<_> = match ca {
        Some(ca) => CertificateDer::pem_file_iter(ca)
            .and_then(Iterator::collect)
            .with_context(|| format!("cannot read `trace.ca` file {}", ca.display()))?,
        None => rustls_native_certs::load_native_certs().certs,
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates);
    ensure!(!roots.is_empty(), "no CA certificate found; set `trace.ca` to a PEM file with one");
    Ok(roots)
}
