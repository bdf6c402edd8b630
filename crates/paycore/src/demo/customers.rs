//! The demo's customers for the wallet's screens: three protected wallets, and a shop.
//!
//! Every step has a fixed idempotency key, and an alias marks the end of each stage. The shop's
//! alias means that the history is complete, and a wallet's alias means that the wallet is
//! protected. An interrupted start repeats only the stage that it was in.

use app::context::{self, Aliases};
use app::exit::Failure;
use app::output::Screen;
use client::service_orders::ServiceOrderState;
use client::{
    AccountId, AliasState, Client, Error, MetadataUpdate, PasswordRequest, SetPayeeRequest,
};

use super::biller;
use super::history::{self, Customer, WAITING_ORDER};
use super::services::{key, open_account, open_unnamed};
use super::wallet::{self, PASSWORD};

const SHOP: &str = "acc_teahouse";

/// Each customer's alias and display name.
const CUSTOMERS: [(&str, &str); 3] =
    [("acc_lan", "小兰 Lan"), ("acc_jun", "小俊 Jun"), ("acc_zhou", "老周 Zhou")];

/// Their handles. The phone number is from a range that is reserved for fiction.
const HANDLES: [&str; 3] = ["@lan", "@jun", "+1 202-555-0142"];

/// A customer's opening balance, in fen.
const OPENING: u64 = 1_200_000;

/// What the demo prints about its customers.
pub(super) struct Customers {
    /// The id of the shop's service order, until a customer confirms it.
    waiting_order: Option<String>,
}

impl Customers {
    /// Opens any sample accounts that are missing.
    pub(super) async fn open(gateway: &str, screen: &Screen) -> Result<Option<Self>, Failure> {
        let client = &Client::connect(format!("http://{gateway}")).await?;
        // Existing data may have rules that reject a step, such as lower limits. The demo must
        // still start.
        let opened = match Box::pin(open_all(client)).await {
            Err(
                error @ (Error::Rejected { .. } | Error::KeyInUse { .. } | Error::Refused { .. }),
            ) => {
                screen.warn(format_args!("the sample customers were not added: {error}"));
                return Ok(None);
            }
            opened => opened?,
        };
        let mut aliases = Aliases::open(context::path()?)?;
        for &(alias, id) in &opened {
            aliases.label(alias, id, None)?;
        }
        let Some(&(_, shop)) = opened.first() else { return Ok(None) };
        let order = client.find_service_order(shop, WAITING_ORDER).await.ok();
        let waiting = order.filter(|order| order.state() == ServiceOrderState::Created);
        Ok(Some(Self { waiting_order: waiting.map(|it| it.name.replace("service-orders/", "")) }))
    }

    /// Prints who they are, and what to try in the wallet at `http`.
    pub(super) fn show(&self, screen: &Screen, http: &str) -> Result<(), Failure> {
        let aliases = CUSTOMERS.map(|(alias, _)| alias).join(", ");
        screen.line(&format!("        Pick a customer: {aliases}. The password is {PASSWORD}."))?;
        self.waiting_order.iter().try_for_each(|order| {
            screen.line(&format!("        Confirm a rental: http://{http}/wallet#/order/{order}"))
        })
    }
}

/// Returns the shop, the customers and the biller. If the user has deleted the shop's or a customer's
/// alias, it does nothing and returns none.
async fn open_all(client: &Client) -> Result<Vec<(&'static str, AccountId)>, Error> {
    for alias in CUSTOMERS.map(|(alias, _)| alias).into_iter().chain([SHOP]) {
        if client.alias_state(alias).await? == AliasState::Deleted {
            return Ok(Vec::new());
        }
    }
    let shop = open_account(client, SHOP, 0, async |shop| {
        let [a, b, c] = CUSTOMERS.map(|(alias, name)| async move {
            let id = open_unnamed(client, alias, OPENING).await?;
            set_name(client, id, name).await?;
            Ok(Customer { alias, id })
        });
        let (a, b, c, (), ()) =
            tokio::try_join!(a, b, c, set_name(client, shop, "清风茶馆 Breeze Teahouse"), async {
                set_name(client, client.alias(wallet::ALIAS).await?, "小梅 Mei").await
            },)?;
        Box::pin(history::write(client, shop, [a, b, c])).await
    });
    let shop = Box::pin(shop).await?;
    for alias in [SHOP, "acc_shop"] {
        mark_as_shop(client, alias).await?;
    }
    // Protection comes last, because each payment would then cost a password hash.
    let [a, b, c] = CUSTOMERS.map(|(alias, _)| {
        Box::pin(open_account(client, alias, OPENING, async |id| {
            client.ask_password(&PasswordRequest::set(id, None, Some(PASSWORD))).await?;
            if !client.protection(id).await?.is_protected {
                client.protect_wallet_keeping_cards(id, &key("protect")).await?;
            }
            Ok(())
        }))
    });
    let (a, b, c) = tokio::try_join!(a, b, c)?;
    Box::pin(set_handles(client, [a.1, b.1, c.1])).await?;
    let mut opened = vec![shop, a, b, c];
    opened.extend(Box::pin(biller::open(client, a.1)).await?);
    Ok(opened)
}

/// A restart replays these requests, so it keeps the user's changes.
async fn set_handles(client: &Client, wallets: [AccountId; 3]) -> Result<(), Error> {
    let wallets = wallets.map(|id| id.to_string()).into_iter().zip(HANDLES);
    for (wallet, handle) in wallets.chain([(wallet::ALIAS.to_owned(), "@mei")]) {
        match client.set_handle(wallet, handle, &key("handle")).await {
            // The user may have closed the wallet, or given its handle to another.
            Ok(_)
            | Err(Error::Rejected { .. } | Error::KeyInUse { .. } | Error::Refused { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Lets credit pay an account.
async fn mark_as_shop(client: &Client, alias: &str) -> Result<(), Error> {
    let mark = async {
        let update = MetadataUpdate::new(client.alias(alias).await?, [("merchant", "true")]);
        client.set_account_metadata(&update.with_key(key("shop"))).await
    };
    match mark.await {
        // The user may have closed the account, or changed its alias or its metadata.
        Ok(_) | Err(Error::Rejected { .. } | Error::Refused { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Gives an account a display name, unless it has one.
pub(super) async fn set_name(client: &Client, account: AccountId, name: &str) -> Result<(), Error> {
    if client.payee(account).await?.display_name.is_empty() {
        let request = SetPayeeRequest {
            idempotency_key: key("display name"),
            account: account.to_string(),
            display_name: Some(name.to_owned()),
            return_url: None,
        };
        client.set_payee(&request).await?;
    }
    Ok(())
}
