//! The settings of the HTTP listener that concern browsers.

use actix_cors::Cors;
use actix_web::middleware::Condition;

/// How long a browser may remember a preflight's answer.
const PREFLIGHT_S: usize = 600;

/// Which pages may call the gateway, and where the wallet sends a visitor.
#[derive(Clone, Debug, Default)]
pub struct Web {
    /// Origins such as `https://app.example.com`, whose pages may call the API. The gateway's own pages always may.
    pub allowed_origins: Vec<String>,
    /// The tenant's page that signs a customer in.
    pub sign_in_url: Option<String>,
}

impl Web {
    /// Credentials travel in a header and never in a cookie, so a browser never attaches them to a
    /// cross-origin request by itself.
    pub(crate) fn cors(&self) -> Condition<Cors> {
        let origins = self.allowed_origins.iter();
        let cors = origins.fold(Cors::default(), |cors, origin| cors.allowed_origin(origin));
        let cors = cors.allowed_methods(["GET", "HEAD", "POST"]).allow_any_header();
        let cors = cors.expose_any_header().max_age(PREFLIGHT_S).block_on_origin_mismatch(false);
        Condition::new(!self.allowed_origins.is_empty(), cors)
    }
}
