//! Keeps web pages away from a gateway that checks no keys.
//!
//! Listening on loopback does not keep a browser out. Any page can post to the gateway, and a page whose DNS name is pointed at
//! 127.0.0.1 can read the answers too. The browser names that page in `Origin` or `Host`, and the page cannot change either.

use std::sync::Arc;

use url::{Host, Url};
use wire::convert::{Forbidden, Refusal};

/// The hosts that a request may name in `Host` and `Origin`, on any port. By default all are allowed.
#[derive(Clone, Debug, Default)]
pub struct AllowedHosts(Option<Arc<[Host]>>);

impl AllowedHosts {
    /// Allows only these hosts, `localhost` and loopback addresses.
    ///
    /// # Errors
    /// If a name is not a bare host name or address.
    pub fn only(names: &[String]) -> Result<Self, String> {
        let parse = |name: &String| {
            Host::parse(name).ok().filter(|_| !name.contains('*')).ok_or_else(|| {
                format!("{name:?} is not a host; write it without a scheme, port or wildcard")
            })
        };
        Ok(Self(Some(names.iter().map(parse).collect::<Result<_, _>>()?)))
    }

    /// Allows only the hosts of these origins, `localhost` and loopback addresses.
    pub fn of_origins(origins: impl Iterator<Item = String>) -> Self {
        let host = |origin: String| Some(Url::parse(&origin).ok()?.host()?.to_owned());
        Self(Some(origins.filter_map(host).collect()))
    }

    /// Checks the two headers. A request without them does not come from a page.
    pub(crate) fn check(&self, host: Option<&[u8]>, origin: Option<&[u8]>) -> Result<(), Refusal> {
        let Some(listed) = &self.0 else { return Ok(()) };
        let is_allowed = |scheme: &str, header: &[u8]| {
            let url = Url::parse(&format!("{scheme}{}", String::from_utf8_lossy(header))).ok();
            let host = url.as_ref().and_then(Url::host);
            host.is_some_and(|host| is_loopback(&host) || listed.contains(&host.to_owned()))
        };
        if !host.is_none_or(|host| is_allowed("http://", host)) {
            return Err(Refusal::PermissionDenied(Forbidden::Host));
        }
        if !origin.is_none_or(|origin| is_allowed("", origin)) {
            return Err(Refusal::PermissionDenied(Forbidden::Origin));
        }
        Ok(())
    }
}

fn is_loopback(host: &Host<&str>) -> bool {
    match host {
        Host::Domain(name) => *name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    }
}
