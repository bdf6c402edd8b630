//! Customers' devices: a P-256 key for each wallet, enrolled with its payment password.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::anyhow;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use futures::{StreamExt, TryStreamExt, stream};
use ledger::AccountId;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING as P256, EcdsaKeyPair, KeyPair};
use wire::proto::v1;

use super::demand::call;
use super::lane::Lane;

/// A wallet's own daily limit in minor units, which is also the yearly limit of its class.
pub(super) const LIMIT: i64 = 20_000_000;

/// Wallets that are set up at once: enough to keep a gateway's password hashing busy.
const CONCURRENT: usize = 16;

/// How long a signature is valid. It outlasts all retries of its send.
const VALID: Duration = Duration::from_secs(120);

pub(super) struct Device {
    /// The enrolled key's name.
    pub(super) name: String,
    key: EcdsaKeyPair,
}

/// Gives each wallet the highest identity class, a daily limit, the password and a device.
pub(super) async fn enrol(
    lane: &Lane,
    wallets: impl Iterator<Item = AccountId>,
    password: &str,
) -> anyhow::Result<Vec<Device>> {
    let enrolling = stream::iter(wallets).map(|wallet| Device::enrol(lane, wallet, password));
    enrolling.buffered(CONCURRENT).try_collect().await
}

impl Device {
    async fn enrol(lane: &Lane, wallet: AccountId, password: &str) -> anyhow::Result<Self> {
        // The class comes first, because raising it later would cost another password check.
        let identity = v1::SetCustomerIdentityRequest {
            idempotency_key: "identity".to_owned(),
            account: wallet.to_string(),
            class: 3,
            is_name_checked: true,
            is_face_checked: true,
            ..Default::default()
        };
        call::<v1::Posted>(lane, "Customers/SetCustomerIdentity", &identity).await?;
        let limit = v1::SetCustomerLimitRequest {
            idempotency_key: "limit".to_owned(),
            account: wallet.to_string(),
            day_max_minor: Some(LIMIT),
        };
        call::<v1::Posted>(lane, "Customers/SetCustomerLimit", &limit).await?;
        let set = v1::SetPasswordRequest {
            idempotency_key: "password".to_owned(),
            account: wallet.to_string(),
            old_password: String::new(),
            new_password: password.to_owned(),
            reset: false,
        };
        call::<v1::Posted>(lane, "Customers/SetPassword", &set).await?;

        let random = SystemRandom::new();
        let secret =
            EcdsaKeyPair::generate_pkcs8(&P256, &random).map_err(|why| anyhow!("{why}"))?;
        let key = EcdsaKeyPair::from_pkcs8(&P256, secret.as_ref(), &random)
            .map_err(|why| anyhow!("{why}"))?;
        let create = v1::CreateDeviceKeyRequest {
            idempotency_key: "device".to_owned(),
            account: wallet.to_string(),
            password: password.to_owned(),
            public_key: BASE64_URL_SAFE_NO_PAD.encode(key.public_key()),
            ..Default::default()
        };
        let v1::DeviceKey { name, .. } = call(lane, "Wallets/CreateDeviceKey", &create).await?;
        Ok(Self { name, key })
    }

    /// Signs a call as the key `name`, which is this device's own unless the signature is forged.
    pub(super) fn sign(
        &self,
        name: &str,
        call: &str,
        idempotency_key: &str,
        body: &[u8],
    ) -> anyhow::Result<v1::DeviceSignature> {
        let expiry = SystemTime::now().duration_since(UNIX_EPOCH)?.saturating_add(VALID);
        let expire_ms = u64::try_from(expiry.as_millis())?;
        let message = wire::signature::message(name, expire_ms, call, idempotency_key, body);
        let signature = self
            .key
            .sign(&SystemRandom::new(), &message)
            .map_err(|why| anyhow!("signing: {why}"))?;
        Ok(v1::DeviceSignature {
            key: name.to_owned(),
            expire_ms,
            public_key: self.key.public_key().as_ref().to_vec(),
            signature: signature.as_ref().to_vec(),
            ..Default::default()
        })
    }
}
