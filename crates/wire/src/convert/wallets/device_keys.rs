//! Device keys: their requests, names and views.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ledger::{AccountId, DeviceKeyId, Request, Signed, Time};
use products::customer::Proof;
use products::customer::access::NAME_BYTES_MAX;
use products::customer::wallet::{
    CREDENTIAL_ID_BYTES_MAX, Device, DeviceKey, PublicKey, RequestDigest, WalletAction,
};

use super::requests::{act, post_time};
use crate::convert::passwords::{password, read};
use crate::convert::payments::derived;
use crate::convert::{
    Intent, Password, PasswordOwner, Refusal, TenantContext, ToIntent, account_id, account_name,
    invalid, timestamp,
};
use crate::proto::v1;

const COLLECTION: &str = "/device-keys/";

const NAME_FORM: &str = "accounts/acc_…/device-keys/dk_…";

/// What precedes the point in the SubjectPublicKeyInfo of every P-256 key (RFC 5480).
const KEY_INFO: &[u8] =
    b"\x30\x59\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x03\x42\x00";

/// The first byte of an uncompressed point.
const UNCOMPRESSED: u8 = 4;

/// Reads an uncompressed point, alone or in a SubjectPublicKeyInfo.
#[must_use]
pub fn read_public_key(bytes: &[u8]) -> Option<PublicKey> {
    let point = bytes.strip_prefix(KEY_INFO).unwrap_or(bytes).strip_prefix(&[UNCOMPRESSED])?;
    let (x, y) = point.split_first_chunk()?;
    Some(PublicKey { x: *x, y: y.try_into().ok()? })
}

/// A key's uncompressed point.
#[must_use]
pub fn point(PublicKey { x, y }: &PublicKey) -> Vec<u8> {
    [&[UNCOMPRESSED][..], x, y].concat()
}

pub(super) fn name(account: AccountId, id: DeviceKeyId) -> String {
    format!("{}{COLLECTION}{id}", account_name(account))
}

fn split<'a>(field: &'static str, name: &'a str) -> Result<(&'a str, DeviceKeyId), Refusal> {
    let parts =
        name.rsplit_once(COLLECTION).and_then(|(account, id)| Some((account, id.parse().ok()?)));
    parts.ok_or_else(|| {
        Refusal::field(field, invalid::text(name, "is not a device key's name", NAME_FORM))
    })
}

/// What a signature claims. `None` if its public key is malformed.
pub fn claim(signature: &v1::DeviceSignature) -> Result<Option<(Signed, PublicKey)>, Refusal> {
    let (account, key) = split("signature.key", &signature.key)?;
    let (wallet, expires) = (account_id("signature.key", account)?, Time(signature.expire_ms));
    Ok(read_public_key(&signature.public_key)
        .map(|it| (Signed { wallet, key, x: it.x, expires }, it)))
}

pub(super) fn view(
    account: AccountId,
    DeviceKey { id, device, created }: &DeviceKey,
) -> v1::DeviceKey {
    v1::DeviceKey {
        name: name(account, *id),
        public_key: URL_SAFE_NO_PAD.encode(point(&device.public_key)),
        label: device.label.clone(),
        credential_id: URL_SAFE_NO_PAD.encode(&device.credential_id),
        create_time: Some(timestamp(*created)),
        replayed: false,
        needs_confirmation: false,
    }
}

/// A valid request to enrol a key.
#[derive(Clone, Debug)]
pub struct NewDeviceKey {
    pub owner: PasswordOwner,
    pub password: Password,
    pub device: Device,
}

impl NewDeviceKey {
    pub fn read(
        asked: &v1::CreateDeviceKeyRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let decode = |text: &str| URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok();
        let about = (asked.idempotency_key.as_str(), asked.account.as_str());
        let (owner, (password, (public_key, credential_id))) = read(about, context, |fields| {
            let public_key = decode(&asked.public_key).and_then(|bytes| read_public_key(&bytes));
            if public_key.is_none() {
                let expected =
                    "an uncompressed point or a SubjectPublicKeyInfo, in URL-safe Base64";
                fields.wrong(
                    "public_key",
                    invalid::text(&asked.public_key, "is not a P-256 key", expected),
                );
            }
            let id = decode(&asked.credential_id).filter(|id| id.len() <= CREDENTIAL_ID_BYTES_MAX);
            if id.is_none() {
                let expected = "at most 256 bytes in URL-safe Base64";
                fields.wrong(
                    "credential_id",
                    invalid::text(&asked.credential_id, "is malformed", expected),
                );
            }
            if asked.label.len() > NAME_BYTES_MAX {
                fields.wrong("label", invalid::length(&asked.label, "at most 64"));
            }
            password(fields, "password", &asked.password).zip(public_key.zip(id))
        })?;
        let device = Device { public_key, label: asked.label.clone(), credential_id };
        Ok(Self { owner, password, device })
    }

    /// The action, given the password's proof. The proof is under the cluster's secret, and so the key's id names the cluster.
    #[must_use]
    pub fn action(&self, proof: Proof) -> WalletAction {
        WalletAction::Enrol { nonce: self.nonce(proof), proof, device: self.device.clone() }
    }

    /// The key that an action has enrolled.
    #[must_use]
    pub fn created(&self, proof: Proof, posted: &v1::Posted) -> v1::DeviceKey {
        let key = DeviceKey::new(self.nonce(proof), self.device.clone(), post_time(posted));
        v1::DeviceKey { replayed: posted.replayed, ..view(self.owner.account, &key) }
    }

    fn nonce(&self, Proof(proof): Proof) -> u64 {
        let parts = proof.as_chunks().0.iter().map(|half| u128::from_be_bytes(*half));
        let parts: Vec<_> = parts.chain([self.owner.key.to_u128()]).collect();
        u64::try_from(derived(b"paycore/devk", &parts).to_u128() >> 64).unwrap_or_default()
    }
}

impl ToIntent for v1::RevokeDeviceKeyRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (account, id) = split("name", &self.name)?;
        let (owner, ()) = read((&self.idempotency_key, account), context, |_| Some(()))?;
        Ok(act(owner, WalletAction::RevokeKey(id)))
    }
}

/// Takes a signature to its wallet's record, as the consent to a request that runs on another shard. Its key follows from the
/// signature, so that gives one consent.
#[must_use]
pub fn signed_consent(request: &Request, digest: RequestDigest, signed: &Signed) -> Intent {
    let parts = [
        request.key.to_u128(),
        request.command.subject(),
        signed.key.0.into(),
        signed.expires.0.into(),
    ];
    let key = derived(b"paycore/sign", &parts);
    act(
        PasswordOwner { tenant: request.tenant, account: signed.wallet, key },
        WalletAction::SignedConsent(digest),
    )
}
