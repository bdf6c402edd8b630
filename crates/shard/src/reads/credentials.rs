//! An account's credentials, with a [lease](crate::leases) on those of the whole shard.

use bytes::Bytes;
use consensus::{Replica, RevocationsAfter};
use ledger::{AccountId, TenantId, Time};
use products::customer::{Body, OldKey};
use wire::Failure;
use wire::convert::customer_of;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::{
    CredentialLease, CredentialsAnswer, CredentialsQuestion, LiveCredential,
};

use super::{failure, read_u128};

pub(super) async fn answer(
    replica: &Replica,
    question: &CredentialsQuestion,
) -> Result<Answer, Failure> {
    let account = AccountId::from_u128(read_u128(&question.account)?);
    // Before the record, so that any revocation which the record does not show has a later number.
    let (tenant, mut lease) = (TenantId(question.tenant), lease(replica, question.after));
    let cut_off = replica.with_ledger(|ledger| {
        let directory = ledger.directory();
        // A cut-off names no accounts. A list of another name makes gateways drop all that they have cached.
        lease.list ^= directory.newest_cut_off().map_or(0, |it| directory.version_of(it));
        directory.credential_cut_off(tenant)
    });
    let record = replica.order(customer_of(tenant, account));
    let body = record.await.map_err(failure)?.as_ref().map(Body::of);
    let stored = body.iter().flat_map(|body| body.credentials(Time(0)));
    let credentials = stored.filter(|it| it.created >= cut_off).map(|it| LiveCredential {
        id: it.id.0,
        expires_ms: it.expires.map_or(u64::MAX, |time| time.0),
        needs_confirmation: body
            .as_ref()
            .is_some_and(|body| body.needs_confirmation(OldKey::Merchant(it.id))),
    });
    Ok(Answer::Credentials(CredentialsAnswer {
        credentials: credentials.collect(),
        lease: Some(lease),
    }))
}

fn lease(replica: &Replica, after: u64) -> CredentialLease {
    let list = replica.revocations();
    let RevocationsAfter { count, known, forgotten_at } = list.after(after);
    let known = known.iter().filter(|_| forgotten_at.is_none());
    let revoked = known.map(|(it, _)| Bytes::copy_from_slice(&it.account.to_u128().to_be_bytes()));
    let now_ms = replica.clock().now().0;
    CredentialLease { list: list.name(), count, revoked: revoked.collect(), now_ms }
}
