//! Who the client is: an API key, shown with every call, and the tenant that it acts for.

use ledger::TenantId;
use tonic::metadata::{AsciiMetadataValue, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Request, Status};
use wire::convert::{CredentialFault, Refusal};
use wire::limits::MESSAGE_BYTES_MAX;
use wire::proto::v1::admin_client::AdminClient;
use wire::proto::v1::bills_client::BillsClient;
use wire::proto::v1::bookmarks_client::BookmarksClient;
use wire::proto::v1::charges_client::ChargesClient;
use wire::proto::v1::clock_client::ClockClient;
use wire::proto::v1::customers_client::CustomersClient;
use wire::proto::v1::directory_client::DirectoryClient;
use wire::proto::v1::envelopes_client::EnvelopesClient;
use wire::proto::v1::events_client::EventsClient;
use wire::proto::v1::offers_client::OffersClient;
use wire::proto::v1::payments_client::PaymentsClient;
use wire::proto::v1::repayments_client::RepaymentsClient;
use wire::status;

use crate::error::Error;

/// The gateway's door, with what this client shows at it.
pub(crate) type Door = PaymentsClient<InterceptedService<Channel, Credentials>>;

/// The operator's door.
pub(crate) type AdminDoor = AdminClient<InterceptedService<Channel, Credentials>>;

/// The directory's door.
pub(crate) type DirectoryDoor = DirectoryClient<InterceptedService<Channel, Credentials>>;

/// The envelopes' door.
pub(crate) type EnvelopesDoor = EnvelopesClient<InterceptedService<Channel, Credentials>>;

/// The offers' door.
pub(crate) type OffersDoor = OffersClient<InterceptedService<Channel, Credentials>>;

/// The repayments' door.
pub(crate) type RepaymentsDoor = RepaymentsClient<InterceptedService<Channel, Credentials>>;

/// The charges' door.
pub(crate) type ChargesDoor = ChargesClient<InterceptedService<Channel, Credentials>>;

/// The customers' door.
pub(crate) type CustomersDoor = CustomersClient<InterceptedService<Channel, Credentials>>;

/// The bills' door.
pub(crate) type BillsDoor = BillsClient<InterceptedService<Channel, Credentials>>;

/// The events' door.
pub(crate) type EventsDoor = EventsClient<InterceptedService<Channel, Credentials>>;

/// The clock service.
pub(crate) type ClockApi = ClockClient<InterceptedService<Channel, Credentials>>;

/// The bookmark service.
pub(crate) type BookmarksApi = BookmarksClient<InterceptedService<Channel, Credentials>>;

/// What a client shows with every call. The key is marked as sensitive: nothing writes it into a log.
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

    /// The door of the gateway at the other end of a connection.
    pub(crate) fn over(&self, channel: Channel) -> Door {
        PaymentsClient::with_interceptor(channel, self.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// The envelopes' door there.
    pub(crate) fn envelopes_over(&self, channel: Channel) -> EnvelopesDoor {
        EnvelopesClient::with_interceptor(channel, self.clone())
    }

    /// The offers' door there.
    pub(crate) fn offers_over(&self, channel: Channel) -> OffersDoor {
        OffersClient::with_interceptor(channel, self.clone())
    }

    /// The repayments' door there.
    pub(crate) fn repayments_over(&self, channel: Channel) -> RepaymentsDoor {
        RepaymentsClient::with_interceptor(channel, self.clone())
    }

    /// The charges' door there.
    pub(crate) fn charges_over(&self, channel: Channel) -> ChargesDoor {
        ChargesClient::with_interceptor(channel, self.clone())
    }

    /// The customers' door there.
    pub(crate) fn customers_over(&self, channel: Channel) -> CustomersDoor {
        CustomersClient::with_interceptor(channel, self.clone())
    }

    /// The bills' door there.
    pub(crate) fn bills_over(&self, channel: Channel) -> BillsDoor {
        BillsClient::with_interceptor(channel, self.clone())
    }

    /// The events' door there.
    pub(crate) fn events_over(&self, channel: Channel) -> EventsDoor {
        EventsClient::with_interceptor(channel, self.clone())
    }

    /// The clock service there.
    pub(crate) fn clock_over(&self, channel: Channel) -> ClockApi {
        ClockClient::with_interceptor(channel, self.clone())
    }

    /// The bookmark service there.
    pub(crate) fn bookmarks_over(&self, channel: Channel) -> BookmarksApi {
        BookmarksClient::with_interceptor(channel, self.clone())
    }

    /// The directory's door there.
    pub(crate) fn directory_over(&self, channel: Channel) -> DirectoryDoor {
        DirectoryClient::with_interceptor(channel, self.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// The operator's door there.
    pub(crate) fn admin_over(&self, channel: Channel) -> AdminDoor {
        AdminClient::with_interceptor(channel, self.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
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
}
