//! The demo's services, and a customer whose score is good enough for them.

use app::context::{self, Aliases};
use app::exit::Failure;
use app::output::Screen;
use client::scores::{NewScore, ScoreInputs};
use client::{
    AccountId, Amount, Client, Currency, CustomerRequest, Identity, Money, NewCard, NewService,
    Request, ServiceChange, ServiceId, ServiceMode, ServiceStage, Time,
};
use wire::proto::v1::{Alias, PutAliasRequest};

const CUSTOMER: &str = "acc_tang";
/// The customer's balance, in fen.
const OPENING: u64 = 100_000;
/// The social and asset inputs that give the customer a score of 590.
const INPUT: u32 = 700;
const THRESHOLD: u32 = 550;
const YEAR_MS: u64 = 365 * 24 * 60 * 60 * 1_000;

struct Offering {
    merchant: &'static str,
    code: &'static str,
    title: &'static str,
    mode: ServiceMode,
    risk_cap: &'static str,
}

const OFFERINGS: [Offering; 3] = [
    Offering {
        merchant: "acc_powerbank",
        code: "rental",
        title: "Power bank rental",
        mode: ServiceMode::DepositFree,
        risk_cap: "299.00",
    },
    Offering {
        merchant: "acc_boutique",
        code: "pay-later",
        title: "Buy now, pay later",
        mode: ServiceMode::UseFirst,
        risk_cap: "5000.00",
    },
    Offering {
        merchant: "acc_hospital",
        code: "visit",
        title: "Hospital visit",
        mode: ServiceMode::UseFirst,
        risk_cap: "5000.00",
    },
];

const COMMANDS: [&str; 9] = [
    "create acc_powerbank/rental R-1 99.00",
    "confirm acc_powerbank/R-1 acc_tang",
    "complete acc_powerbank/R-1 --item Rental=4.50",
    "create acc_boutique/pay-later P-1 199.00 --pay-later",
    "confirm acc_boutique/P-1 acc_tang",
    "complete acc_boutique/P-1 --item Coat=160.00 --item Scarf=39.00",
    "authorize acc_tang acc_hospital/visit",
    "create acc_hospital/visit H-1 300.00 --customer acc_tang",
    "complete acc_hospital/H-1 --item Registration=50.00 --item Medicine=86.40",
];

/// Opens the four accounts concurrently, unless they already exist.
pub(super) async fn open(gateway: &str) -> Result<(), Failure> {
    let client = &Client::connect(format!("http://{gateway}")).await?;
    let [rental, purchase, visit] = OFFERINGS.each_ref().map(|offering| {
        open_account(client, offering.merchant, 0, async move |id| {
            offer(client, id, offering).await.map(drop)
        })
    });
    let customer = open_account(client, CUSTOMER, OPENING, async |id| open_score(client, id).await);
    let opened: [_; 4] = tokio::try_join!(rental, purchase, visit, customer)?.into();
    let mut aliases = Aliases::open(context::path()?)?;
    for (alias, id) in opened {
        aliases.label(alias, id, None)?;
    }
    Ok(())
}

/// The alias is written last, so an interrupted start repeats the steps under the same keys.
pub(super) async fn open_account(
    client: &Client,
    alias: &'static str,
    opening: u64,
    prepare: impl AsyncFnOnce(AccountId) -> Result<(), client::Error>,
) -> Result<(&'static str, AccountId), client::Error> {
    match client.alias(alias).await {
        Err(error) if error.code() == Some("ALIAS_NOT_FOUND") => {}
        found => return Ok((alias, found?)),
    }
    let id = open_unnamed(client, alias, opening).await?;
    prepare(id).await?;
    let named = Some(Alias { alias: alias.to_owned(), account: id.to_string() });
    client.put_alias(PutAliasRequest { idempotency_key: key(alias), alias: named }).await?;
    Ok((alias, id))
}

/// Opens the account that will get an alias. It is the same account every time.
pub(super) async fn open_unnamed(
    client: &Client,
    alias: &str,
    opening: u64,
) -> Result<AccountId, client::Error> {
    let mut open = Request::open_account(Currency::CNY).with_protection(false);
    if let Ok(opening) = Amount::from_minor(opening) {
        open = open.with_opening(opening);
    }
    let opened = client.send(&open.with_key(key(alias))).await?;
    opened.account.ok_or(client::Error::Unreadable("account"))
}

/// Gives another merchant a service of each mode: `rental` and `visit`.
pub(super) async fn offer_both_modes(
    client: &Client,
    merchant: AccountId,
) -> Result<(), client::Error> {
    let [rental, _, visit] = &OFFERINGS;
    offer(client, merchant, rental).await?;
    offer(client, merchant, visit).await.map(drop)
}

/// Gives another merchant the deposit-free service `tea-set`.
pub(super) async fn offer_tea_sets(
    client: &Client,
    merchant: AccountId,
) -> Result<ServiceId, client::Error> {
    let [rental, ..] = OFFERINGS;
    offer(client, merchant, &Offering { code: "tea-set", title: "Tea set rental", ..rental }).await
}

async fn offer(
    client: &Client,
    merchant: AccountId,
    offering: &Offering,
) -> Result<ServiceId, client::Error> {
    let cap = Money::parse(offering.risk_cap, Currency::CNY).expect("a valid amount");
    let new = NewService::new(merchant, offering.code, offering.mode, THRESHOLD, cap);
    let service =
        client.create_service(&new.with_title(offering.title).with_key(key("apply"))).await?;
    let launch = ServiceChange::Waive(ServiceStage::Live);
    client.change_service(service, &launch, &key("launch")).await.map(|_| service)
}

pub(super) async fn open_score(client: &Client, customer: AccountId) -> Result<(), client::Error> {
    identify(client, customer).await?;
    let bound = client
        .bind_card(&NewCard::new(customer, "sim", "6200000000000005").with_key(key("bind")))
        .await?;
    open_score_at(client, customer, bound.at, None).await
}

pub(super) async fn identify(client: &Client, customer: AccountId) -> Result<(), client::Error> {
    let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
    let request = CustomerRequest::identity(customer, identity).with_key(key("identify"));
    client.change_customer(&request).await.map(drop)
}

/// Opens the score of a customer who is identified and has a card.
pub(super) async fn open_score_at(
    client: &Client,
    customer: AccountId,
    now: Time,
    money_fund_minor: Option<i64>,
) -> Result<(), client::Error> {
    let inputs = ScoreInputs {
        social: Some(INPUT),
        assets: Some(INPUT),
        money_fund_minor,
        ..ScoreInputs::default()
    };
    // The customer is about 30, whatever year a test clock shows.
    let born = format!("{}-01-01", (now.0 / YEAR_MS).saturating_add(1970 - 30));
    let score = NewScore::new(customer, &born).with_inputs(inputs);
    client.open_score(&score.with_key(key("score"))).await.map(drop)
}

pub(super) fn key(step: &str) -> String {
    format!("paycore demo: {step}")
}

pub(super) fn show(screen: &Screen, program: &str, endpoint_flag: &str) -> Result<(), Failure> {
    screen.line(&format!("\n{CUSTOMER} has a Pay Score. Try a power bank, a pay-later purchase and a hospital visit:\n"))?;
    COMMANDS.iter().try_for_each(|line| {
        screen.line(&format!("  {program} service-order {line}{endpoint_flag}"))
    })
}

#[cfg(test)]
mod tests {
    /// The system tests run the manual's examples.
    #[test]
    fn the_manual_has_every_command() {
        let page = include_str!("../../../../docs/products/service-orders.md");
        for line in super::COMMANDS {
            assert!(page.contains(&format!("\npaycore service-order {line}")), "{line}");
        }
    }
}
