//! The gRPC services that a gateway offers.

use std::sync::Arc;

use gateway::{Api, ClusterApi, DirectoryApi, FaultInjector, FaultsApi, Nodes};
use wire::limits::MESSAGE_BYTES_MAX;
use wire::proto::DESCRIPTORS;
use wire::proto::gateway::envelopes_server::EnvelopesServer;
use wire::proto::gateway::feed_server::FeedServer;
use wire::proto::gateway::payments_server::PaymentsServer;
use wire::proto::v1::admin_server::AdminServer;
use wire::proto::v1::annotations_server::AnnotationsServer;
use wire::proto::v1::audit_log_server::AuditLogServer;
use wire::proto::v1::bills_server::BillsServer;
use wire::proto::v1::bookmarks_server::BookmarksServer;
use wire::proto::v1::cards_server::CardsServer;
use wire::proto::v1::charges_server::ChargesServer;
use wire::proto::v1::checkouts_server::CheckoutsServer;
use wire::proto::v1::clock_server::ClockServer;
use wire::proto::v1::closures_server::ClosuresServer;
use wire::proto::v1::cluster_server::ClusterServer;
use wire::proto::v1::credentials_server::CredentialsServer;
use wire::proto::v1::credit_applications_server::CreditApplicationsServer;
use wire::proto::v1::credit_server::CreditServer;
use wire::proto::v1::credit_servicing_server::CreditServicingServer;
use wire::proto::v1::customers_server::CustomersServer;
use wire::proto::v1::directory_server::DirectoryServer;
use wire::proto::v1::events_server::EventsServer;
use wire::proto::v1::faults_server::FaultsServer;
use wire::proto::v1::households_server::HouseholdsServer;
use wire::proto::v1::lending_server::LendingServer;
use wire::proto::v1::lists_server::ListsServer;
use wire::proto::v1::offers_server::OffersServer;
use wire::proto::v1::onboarding_server::OnboardingServer;
use wire::proto::v1::repayments_server::RepaymentsServer;
use wire::proto::v1::reports_server::ReportsServer;
use wire::proto::v1::risk_server::RiskServer;
use wire::proto::v1::scores_server::ScoresServer;
use wire::proto::v1::security_server::SecurityServer;
use wire::proto::v1::service_orders_server::ServiceOrdersServer;
use wire::proto::v1::transactions_server::TransactionsServer;
use wire::proto::v1::transfers_server::TransfersServer;
use wire::proto::v1::treasury_server::TreasuryServer;
use wire::proto::v1::value_dates_server::ValueDatesServer;
use wire::proto::v1::wallets_server::WalletsServer;

use crate::by_name::ByName;

/// Adds every service except health.
pub(crate) fn all(
    reflection: ByName,
    api: &Arc<Api>,
    nodes: Arc<Nodes>,
    injector: Option<Arc<dyn FaultInjector>>,
) -> ByName {
    let api = || Arc::clone(api);
    let directory = DirectoryApi { api: api(), is_demo: injector.is_some() };
    let payments = PaymentsServer::from_arc(api())
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    reflection
        .add_service(payments)
        .add_service(EnvelopesServer::from_arc(api()))
        .add_service(OnboardingServer::from_arc(api()))
        .add_service(OffersServer::from_arc(api()))
        .add_service(TransfersServer::from_arc(api()))
        .add_service(TransactionsServer::from_arc(api()))
        .add_service(RepaymentsServer::from_arc(api()))
        .add_service(ChargesServer::from_arc(api()))
        .add_service(CreditApplicationsServer::from_arc(api()))
        .add_service(CreditServer::from_arc(api()))
        .add_service(CreditServicingServer::from_arc(api()))
        .add_service(CustomersServer::from_arc(api()))
        .add_service(CredentialsServer::from_arc(api()))
        .add_service(CheckoutsServer::from_arc(api()))
        .add_service(HouseholdsServer::from_arc(api()))
        .add_service(CardsServer::from_arc(api()))
        .add_service(SecurityServer::from_arc(api()))
        .add_service(RiskServer::from_arc(api()))
        .add_service(ClosuresServer::from_arc(api()))
        .add_service(ServiceOrdersServer::from_arc(api()))
        .add_service(ScoresServer::from_arc(api()))
        .add_service(TreasuryServer::from_arc(api()))
        .add_service(WalletsServer::from_arc(api()))
        .add_service(EventsServer::from_arc(api()))
        .add_service(FeedServer::from_arc(api()))
        .add_service(ReportsServer::from_arc(api()))
        .add_service(ValueDatesServer::from_arc(api()))
        .add_service(AnnotationsServer::from_arc(api()))
        .add_service(AuditLogServer::from_arc(api()))
        .add_service(BillsServer::from_arc(api()))
        .add_service(LendingServer::from_arc(api()))
        .add_service(ListsServer::from_arc(api()))
        .add_service(ClockServer::from_arc(api()))
        .add_service(BookmarksServer::from_arc(api()))
        .add_service(DirectoryServer::new(directory).max_encoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(AdminServer::from_arc(api()).max_encoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(ClusterServer::new(ClusterApi { api: api(), nodes }))
        .add_service(FaultsServer::new(FaultsApi { api: api(), injector }))
}

/// Both versions of server reflection. Their indexes take megabytes, so all workers share them.
pub(crate) fn reflection() -> Result<ByName, tonic_reflection::server::Error> {
    let first = ByName::default().add_service(descriptors().build_v1()?);
    Ok(first.add_service(descriptors().build_v1alpha()?))
}

fn descriptors() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        // An error's code is in a `google.rpc.ErrorInfo`, which a client such as grpcurl looks up.
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
}
