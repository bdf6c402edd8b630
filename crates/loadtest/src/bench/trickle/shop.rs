//! One tenant's customers and merchants.

use anyhow::Context;
use futures::future::try_join_all;
use ledger::AccountId;
use wire::proto::v1;

use crate::bench::accounts;
use crate::bench::demand::call;
use crate::bench::devices::{self, Device};
use crate::bench::flow::{bind_card, waive_fees};
use crate::bench::gate::GatewayAddress;
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;

/// A shop has this many wallets, and as many merchants after them. With 16 shards each has one of
/// them, and every checkout crosses shards.
pub(super) const WALLETS: u32 = 8;

/// Far above the ids that an operator gives out by hand.
const OTHER_TENANT: u32 = 999_999;

/// Separates a shop's account ids from those of the load.
const SALT: u64 = 0x7472_6963_6b6c_6500;

/// The id of the tenant that has nothing to do with the load.
pub(in crate::bench) fn other_tenant(own: Option<u32>) -> u32 {
    OTHER_TENANT.saturating_sub((own == Some(OTHER_TENANT)).into())
}

pub(in crate::bench) struct Shop {
    /// Whether it belongs to the load's tenant.
    pub(super) is_own: bool,
    /// The gateway, with the credentials of the tenant's server.
    pub(super) gate: GatewayAddress,
    /// Gives the ids and shards of its accounts.
    pub(super) accounts: Intents,
    wallets: Vec<Wallet>,
}

pub(super) struct Wallet {
    pub(super) id: AccountId,
    pub(super) card: String,
    pub(super) device: Device,
}

/// The parties and the amount of a shop's payment `n`, by account number and in minor units.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) payer: u32,
    pub(super) merchant: u32,
    pub(super) amount: u32,
}

impl Terms {
    /// The amounts are so small that no daily limit runs out in hours.
    pub(super) const fn of(n: u32) -> Self {
        let merchant = WALLETS.saturating_add(n / WALLETS % WALLETS);
        Self { payer: n % WALLETS, merchant, amount: (n % 9).saturating_add(1) }
    }
}

impl Shop {
    /// `operator` acts for the shop's tenant, and `gate` is that tenant's own access.
    pub(in crate::bench) async fn open(
        operator: &GatewayAddress,
        gate: GatewayAddress,
        load: Intents,
        is_own: bool,
    ) -> anyhow::Result<Self> {
        let accounts = Intents {
            seed: load.seed ^ SALT ^ u64::from(is_own),
            accounts: WALLETS.saturating_mul(2),
            shards: load.shards,
            began_ms: load.began_ms,
            ..Intents::default()
        };
        let lane = &*Lane::to(operator);
        accounts::open(lane, accounts).await?;
        waive_fees(lane, (WALLETS..accounts.accounts).map(|n| accounts.account(n))).await?;

        let ids = || (0..WALLETS).map(|n| accounts.account(n));
        // A wallet that is already protected could bind a card only with its holder's one-time code.
        let cards = try_join_all((0..).zip(ids()).map(|(n, id)| async move {
            let card = bind_card(lane, id, n).await?;
            let (idempotency_key, account) = ("protect".to_owned(), id.to_string());
            let protect =
                v1::ProtectWalletRequest { idempotency_key, account, keep_unverified_cards: true };
            call::<v1::Posted>(lane, "Wallets/ProtectWallet", &protect).await?;
            anyhow::Ok(card)
        }));
        let cards = cards.await?;
        let password = format!("{:016x}", rand::random::<u64>());
        let devices = devices::enrol(lane, ids(), &password).await?;
        let wallets = ids().zip(cards).zip(devices);
        let wallets = wallets.map(|((id, card), device)| Wallet { id, card, device }).collect();
        Ok(Self { is_own, gate, accounts, wallets })
    }

    pub(super) fn wallet(&self, number: u32) -> anyhow::Result<&Wallet> {
        self.wallets.get(usize::try_from(number)?).context("the shop has no such wallet")
    }
}
