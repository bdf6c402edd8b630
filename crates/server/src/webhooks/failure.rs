//! Classifies the error of a delivery that got no response.

use std::error::Error;
use std::io;

use products::endpoint::DeliveryFailure;
use tokio_rustls::rustls;

use app::receivers::ResolveError;

pub(super) fn classify(error: &reqwest::Error, has_proxy: bool) -> DeliveryFailure {
    let cause = causes(error).find_map(|cause| {
        // The library does not export the type of this error.
        if cause.to_string().starts_with("tunnel error") {
            return Some(DeliveryFailure::Proxy);
        }
        if cause.is::<rustls::Error>() {
            return Some(DeliveryFailure::Tls);
        }
        let is_refused = |error: &io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
        let unreachable = match cause.downcast_ref() {
            Some(ResolveError::NotFound(_)) => DeliveryFailure::Dns,
            Some(ResolveError::Private | ResolveError::Blocked) => DeliveryFailure::BlockedAddress,
            None if cause.downcast_ref().is_some_and(is_refused) => {
                DeliveryFailure::ConnectionRefused
            }
            None => return None,
        };
        // With a proxy, the proxy is the only host that the node resolves and dials.
        Some(if has_proxy { DeliveryFailure::Proxy } else { unreachable })
    });
    match cause {
        Some(cause) => cause,
        None if error.is_timeout() => DeliveryFailure::Timeout,
        None => DeliveryFailure::ConnectionFailed,
    }
}

/// An error and its causes, outermost first. `io::Error::source` would skip the error that it wraps.
fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| {
        match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(wrapped) => Some(wrapped as &(dyn Error + 'static)),
            None => error.source(),
        }
    })
}
