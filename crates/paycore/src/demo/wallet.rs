//! The demo's protected wallet.

use app::exit::Failure;
use app::output::Screen;
use client::{Amount, Client, Currency, CustomerRequest, Identity, PasswordRequest, Request};
use wire::proto::v1::{Alias, PutAliasRequest};

pub(super) const ALIAS: &str = "acc_mei";
pub(super) const PASSWORD: &str = "246810";

/// Its opening balance and its owner's daily limit, in fen.
const OPENING: u64 = 1_000_000;
const DAY_MAX: u64 = 200_000;

/// Opens the wallet, unless it already exists.
pub(super) async fn open(gateway: &str) -> Result<(), Failure> {
    let client = Client::connect(format!("http://{gateway}")).await?;
    // The alias is written last. Once it exists, the password may be the user's own.
    match client.alias(ALIAS).await {
        Err(error) if error.code() == Some("ALIAS_NOT_FOUND") => {}
        found => return Ok(found.map(drop)?),
    }
    let key = |step| format!("paycore demo: {step} {ALIAS}");
    let [opening, day_max] =
        [OPENING, DAY_MAX].map(|fen| Amount::from_minor(fen).expect("a valid amount"));
    let open = Request::open_account(Currency::CNY).with_opening(opening).with_protection(true);
    let opened = client.send(&open.with_key(key("open"))).await?;
    let wallet =
        opened.account.ok_or_else(|| Failure::internal("the response has no account id"))?;
    let identity = Identity { class: 2, is_name_checked: true, is_face_checked: false };
    client
        .change_customer(&CustomerRequest::identity(wallet, identity).with_key(key("identify")))
        .await?;
    client
        .change_customer(&CustomerRequest::limit(wallet, Some(day_max)).with_key(key("limit")))
        .await?;
    client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await?;
    let alias = Some(Alias { alias: ALIAS.to_owned(), account: wallet.to_string() });
    client.put_alias(PutAliasRequest { idempotency_key: key("name"), alias }).await?;
    Ok(())
}

pub(super) fn show(screen: &Screen, program: &str, endpoint_flag: &str) -> Result<(), Failure> {
    screen.line(&format!(
        "\n{ALIAS} is a protected wallet, which pays only what was authorized:\n"
    ))?;
    let payment = format!("{ALIAS} acc_wang 8.88 --currency CNY{endpoint_flag}");
    screen.line(&format!("  echo {PASSWORD} | {program} wallet authorize {payment}"))?;
    screen.line(&format!("  {program} transfer {payment}"))
}
