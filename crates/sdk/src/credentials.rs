//! The client's credentials: an API key that is sent with every call, and the tenant that it acts
//! for.

use ledger::TenantId;
use tonic::metadata::{AsciiMetadataValue, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Request, Status};
use wire::additions::{self, Additions};
use wire::convert::{CredentialFault, Refusal};
use wire::status;

use crate::error::Error;

/// A connection that sends a client's credentials with every call.
pub(crate) type Transport = InterceptedService<Channel, Credentials>;

/// The headers that a client sends with every call. The key is marked as sensitive, so it is never
/// logged.
#[derive(Clone, Debug, Default)]
pub(crate) struct Credentials {
    authorization: Option<AsciiMetadataValue>,
    tenant: Option<AsciiMetadataValue>,
    proof: Option<AsciiMetadataValue>,
    pub(crate) reason: Option<AsciiMetadataValue>,
}

impl Credentials {
    pub(crate) fn set_key(&mut self, key: &str) -> Result<(), Error> {
        let malformed = Refusal::Unauthenticated(CredentialFault::Malformed);
        let header = MetadataValue::try_from(format!("Bearer {key}"));
        let mut header = header.map_err(|_| Error::of_status(&status::refusal(&malformed)))?;
        header.set_sensitive(true);
        self.authorization = Some(header);
        Ok(())
    }

    pub(crate) fn set_tenant(&mut self, tenant: TenantId) {
        self.tenant = Some(MetadataValue::from(tenant.0));
    }

    pub(crate) fn set_proof(&mut self, proof: &str) -> Result<(), Error> {
        let refusal =
            || Refusal::field("paycore-proof", "is not a valid header value; use printable ASCII");
        let proof = MetadataValue::try_from(proof);
        let mut proof = proof.map_err(|_| Error::of_status(&status::refusal(&refusal())))?;
        proof.set_sensitive(true);
        self.proof = Some(proof);
        Ok(())
    }

    /// Whether a session can carry them. A restricted credential may open none.
    pub(crate) fn fit_session(&self) -> bool {
        let is_api_key = |header: &AsciiMetadataValue| header.as_bytes().starts_with(b"Bearer pk_");
        self.authorization.as_ref().is_none_or(is_api_key)
    }

    /// Adds the headers that an older gateway would ignore.
    pub(crate) fn find_additions(&self, found: &mut Additions) {
        // Every field is named, so that a new header cannot be overlooked. Every release reads the first three.
        let Self { authorization: _, tenant: _, proof: _, reason } = self;
        if reason.is_some() {
            found.add(additions::REASON);
        }
    }
}

impl Interceptor for Credentials {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        if let Some(authorization) = &self.authorization {
            metadata.insert("authorization", authorization.clone());
        }
        if let Some(tenant) = &self.tenant {
            metadata.insert("paycore-tenant", tenant.clone());
        }
        if let Some(reason) = &self.reason {
            metadata.insert(wire::audit_log::REASON, reason.clone());
        }
        if let Some(proof) = &self.proof {
            metadata.insert("paycore-proof", proof.clone());
        }
        Ok(request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_goes_with_every_call_and_into_no_log() {
        let mut credentials = Credentials::default();
        credentials.set_key("pk_secret").unwrap();
        credentials.set_tenant(TenantId(7));
        let sent = credentials.call(Request::new(())).unwrap();
        assert_eq!(sent.metadata().get("authorization").unwrap(), "Bearer pk_secret");
        assert_eq!(sent.metadata().get("paycore-tenant").unwrap(), "7");
        assert!(!format!("{credentials:?} {sent:?}").contains("secret"));
        let refused = credentials.set_key("pk_\n").unwrap_err();
        assert_eq!((refused.code(), refused.exit_code()), (Some("UNAUTHENTICATED"), 77));
        assert!(!refused.to_string().contains('\n'));
    }

    #[test]
    fn no_request_or_response_prints_a_secret() {
        use wire::proto::v1;

        let (account, secret) = (ledger::AccountId::from_u128(1), || "834159".to_owned());
        let header = v1::EndpointHeader { name: "X-Token".into(), value: secret() };
        let price = crate::Money::minor(1, ledger::Currency::CNY).unwrap();
        let printed: [&dyn std::fmt::Debug; 7] = [
            &v1::SetFundingOrderRequest { password: secret(), ..Default::default() },
            &v1::SetEndpointRequest { header: Some(header), ..Default::default() },
            &v1::IssuedCredential { secret: secret(), wallet_url: secret(), ..Default::default() },
            &crate::PaymentCode { code: secret(), expires_at: ledger::Time(0) },
            &crate::PasswordRequest::set(account, Some("834159"), Some("834159")),
            &crate::NewCard::new(account, "sim", secret()),
            &crate::ChargeRequest::collect(account, price, secret()),
        ];
        let printed = format!("{printed:?}");
        assert!(!printed.contains(r#""834159""#), "{printed}");
        assert!(printed.contains(r#"name: "X-Token", value: (redacted)"#), "{printed}");
    }
}
