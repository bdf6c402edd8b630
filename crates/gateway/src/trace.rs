//! Distributed tracing of sampled calls.
//!
//! A call is traced if its `traceparent` header is sampled, or at random if it has none. The
//! decision is made once, on arrival. An untraced call costs one comparison.
//!
//! A traced call has one span, with two children for each frame that carries it: `gateway.queue`
//! until the frame is sent, and `gateway.frame` until the leader answers. The frame carries the
//! trace context (`traceparents`), so that the leader's spans join the trace. A read's span has no
//! children.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::SystemTime;

use opentelemetry::propagation::Extractor;
use opentelemetry::trace::{SpanKind, Status, TraceContextExt, Tracer};
use opentelemetry::{Context, KeyValue, global};
use runtime::Instant;

/// The instrumentation's name in every span.
const SCOPE: &str = "paycore.gateway";

pub const TRACEPARENT: &str = "traceparent";

const TRACESTATE: &str = "tracestate";

/// The name and attributes of a call's span, by OpenTelemetry's semantic conventions.
#[derive(Debug)]
pub struct About {
    /// The span's name: the method, or the verb and the route.
    pub name: String,
    /// The attributes that are known on arrival.
    pub attributes: Vec<KeyValue>,
}

impl About {
    /// A gRPC call of the method `package.Service/Method`.
    pub(crate) fn rpc(name: String) -> Self {
        Self { name, attributes: vec![KeyValue::new("rpc.system", "grpc")] }
    }
}

/// Decides which calls are traced.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sampling {
    /// How many of 2^32 calls without a `traceparent` are traced. `None` disables tracing.
    of_all: Option<u32>,
}

impl Sampling {
    /// Traces this fraction of the calls without a `traceparent`.
    #[expect(
        clippy::float_arithmetic,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a probability, clamped"
    )]
    pub fn of(ratio: f64) -> Self {
        let of_all = ratio.clamp(0.0, 1.0) * f64::from(u32::MAX);
        Self { of_all: Some(of_all as u32) }
    }

    /// Starts a call's span if it is sampled. `said` looks up a header. `about` is called only for
    /// a sampled call.
    pub fn begin<'a>(
        self,
        said: impl Fn(&str) -> Option<&'a str>,
        about: impl FnOnce() -> About,
    ) -> Option<Arc<Traced>> {
        let of_all = self.of_all?;
        let parent = match said(TRACEPARENT) {
            Some(parent) => {
                let carrier = Carrier { parent, state: said(TRACESTATE) };
                let parent = global::get_text_map_propagator(|known| {
                    known.extract_with_context(&Context::new(), &carrier)
                });
                parent.span().span_context().is_sampled().then_some(parent)?
            }
            None if of_all == u32::MAX || rand::random::<u32>() < of_all => Context::new(),
            None => return None,
        };
        let tracer = global::tracer(SCOPE);
        let About { name, attributes } = about();
        let span = tracer.span_builder(name).with_kind(SpanKind::Server);
        let span = span.with_attributes(attributes).start_with_context(&tracer, &parent);
        Some(Arc::new(Traced { context: parent.with_span(span), begun: Instant::now() }))
    }
}

/// A traced call. Its span ends when this is dropped.
#[derive(Debug)]
pub struct Traced {
    context: Context,
    begun: Instant,
}

impl Traced {
    /// The `traceparent` value to propagate.
    pub fn parent(&self) -> Option<String> {
        let mut carrier = HashMap::new();
        global::get_text_map_propagator(|known| known.inject_context(&self.context, &mut carrier));
        carrier.remove(TRACEPARENT)
    }

    /// The trace id as 32 hexadecimal digits. `None` if no exporter is installed.
    pub fn id(&self) -> Option<String> {
        let span = self.context.span();
        let about = span.span_context();
        about.is_valid().then(|| about.trace_id().to_string())
    }

    pub fn answered(&self, status: u16) {
        let span = self.context.span();
        span.set_attribute(KeyValue::new("http.response.status_code", i64::from(status)));
        if status >= 500 {
            span.set_attribute(KeyValue::new("error.type", status.to_string()));
            span.set_status(Status::error(""));
        }
    }

    /// Records the two spans of an answered frame.
    pub(crate) fn heard(&self, sent: Instant, attempt: u8, shard: u16) {
        let now = Instant::now();
        for (name, from, to) in [("gateway.queue", self.begun, sent), ("gateway.frame", sent, now)]
        {
            let tracer = global::tracer(SCOPE);
            let attributes = [
                KeyValue::new("paycore.shard", i64::from(shard)),
                KeyValue::new("paycore.attempt", i64::from(attempt)),
            ];
            let span = tracer.span_builder(name).with_start_time(wall(from, now));
            let mut span =
                span.with_attributes(attributes).start_with_context(&tracer, &self.context);
            opentelemetry::trace::Span::end_with_timestamp(&mut span, wall(to, now));
        }
    }
}

/// The wall-clock time of a past instant.
fn wall(at: Instant, now: Instant) -> SystemTime {
    let wall = SystemTime::now();
    wall.checked_sub(now.saturating_duration_since(at)).unwrap_or(wall)
}

/// A caller's trace context headers.
struct Carrier<'a> {
    parent: &'a str,
    state: Option<&'a str>,
}

impl Extractor for Carrier<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        match key {
            TRACEPARENT => Some(self.parent),
            TRACESTATE => self.state,
            _ => None,
        }
    }

    fn keys(&self) -> Vec<&str> {
        // The propagator looks its headers up by name.
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_untraced_call_does_no_tracing_work() {
        let never = || -> About { panic!("the span must not be described") };
        let parent = format!("00-{:032x}-{:016x}-01", 1, 1);
        let said = |name: &str| (name == TRACEPARENT).then_some(parent.as_str());
        let nothing = |_: &str| None;
        let deaf = |_: &str| -> Option<&str> { panic!("the headers must not be read") };
        assert!(Sampling::default().begin(deaf, never).is_none());
        assert!(Sampling::of(0.0).begin(nothing, never).is_none());
        // Without a propagator, the caller's `traceparent` is not parsed.
        assert!(Sampling::of(1.0).begin(said, never).is_none());
        let traced = Sampling::of(1.0).begin(nothing, || About::rpc("call".to_owned())).unwrap();
        // Without an exporter, there is no trace id to return.
        assert_eq!((traced.id(), traced.parent()), (None, None));
        assert!(Sampling::of(f64::NAN).begin(nothing, never).is_none());
    }
}
