//! What all requests share: the configuration with its keys read and its aliases resolved.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use app::config::WebhookTransport;
use app::exit::Failure;
use client::{Account, AccountId, Client, Currency, Freshness};

use crate::config::{Config, MerchantSpec};
use crate::keys::{ApiV3Key, MerchantKey, PlatformKey};
use crate::notifications::StalledUrls;

/// The time that the format gives a merchant to answer a notification.
const NOTIFICATION_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Listener {
    pub(crate) url: String,
    pub(crate) key: PlatformKey,
    pub(crate) public_key_id: String,
    /// By `mchid`.
    pub(crate) merchants: BTreeMap<String, Arc<Merchant>>,
    /// The address guard for notifications, and the client that obeys it.
    pub(crate) transport: WebhookTransport,
    pub(crate) http: reqwest::Client,
    pub(crate) stalled: StalledUrls,
}

/// All merchants share the listener's tenant, so a read by id must check that `account` owns the
/// result.
pub(crate) struct Merchant {
    pub(crate) client: Client,
    pub(crate) mchid: String,
    pub(crate) appid: String,
    pub(crate) account: AccountId,
    pub(crate) serial_no: String,
    pub(crate) public_key: MerchantKey,
    pub(crate) apiv3_key: ApiV3Key,
    pub(crate) certificate_mode: bool,
    pub(crate) test_payers: Vec<AccountId>,
}

impl Listener {
    pub(crate) async fn new(config: &Config, client: &Client) -> Result<Self, Failure> {
        let key = config.read_key(&config.private_key, PlatformKey::parse)?;
        let transport = config.transport()?;
        let http = transport.client().timeout(NOTIFICATION_TIMEOUT).http1_title_case_headers();
        let http = http.build().map_err(|why| Failure::config(format!("notifications: {why}")))?;
        let (mut merchants, mut owners) = (BTreeMap::new(), BTreeMap::new());
        for spec @ MerchantSpec { mchid, account, .. } in &config.merchants {
            let merchant = Merchant::new(config, spec, client).await?;
            if let Some(other) = owners.insert(merchant.account, mchid) {
                let what = format!("merchants {other} and {mchid} share the account {account}");
                return Err(Failure::config(what).with_hint("give each an account of its own"));
            }
            merchants.insert(mchid.clone(), Arc::new(merchant));
        }
        let (url, public_key_id) = (config.url.clone(), config.public_key_id.clone());
        Ok(Self {
            url,
            key,
            public_key_id,
            merchants,
            transport,
            http,
            stalled: StalledUrls::default(),
        })
    }
}

impl Merchant {
    /// Whether `accounts/acc_…` names the merchant's account.
    pub(crate) fn is(&self, account: &str) -> bool {
        account == wire::convert::account_name(self.account)
    }

    async fn new(config: &Config, spec: &MerchantSpec, client: &Client) -> Result<Self, Failure> {
        let public_key = config.read_key(&spec.public_key, MerchantKey::parse)?;
        let apiv3_key = config.read_key(&spec.apiv3_key, ApiV3Key::parse)?;
        let resolve = async |name: &str| {
            find_account(client, name).await?.ok_or_else(|| {
                let mchid = &spec.mchid;
                Failure::config(format!("merchant {mchid}: the tenant has no CNY account {name:?}"))
            })
        };
        let mut test_payers = Vec::new();
        for name in &spec.test_payers {
            test_payers.push(resolve(name).await?);
        }
        Ok(Self {
            client: client.clone(),
            mchid: spec.mchid.clone(),
            appid: spec.appid.clone(),
            account: resolve(&spec.account).await?,
            serial_no: spec.serial_no.clone(),
            public_key,
            apiv3_key,
            certificate_mode: spec.certificate_mode,
            test_payers,
        })
    }
}

/// The tenant's CNY account with this id or alias.
pub(crate) async fn find_account(
    client: &Client,
    name: &str,
) -> Result<Option<AccountId>, client::Error> {
    let read = async {
        let id = match name.parse() {
            Ok(id) => id,
            Err(_) => client.alias(name).await?,
        };
        client.account(id, Freshness::Linearizable).await
    };
    match read.await {
        Ok(Account { id, currency, .. }) => Ok((currency == Currency::CNY).then_some(id)),
        Err(error) => match error.code() {
            Some("ALIAS_NOT_FOUND" | "ACCOUNT_NOT_FOUND" | "INVALID_FIELD") => Ok(None),
            _ => Err(error),
        },
    }
}
