//! `paycore demo --wechatpay`: a listener with one merchant, two live services and two test payers.

use std::fs::File;
use std::io::Write as _;
use std::net::TcpListener;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use app::exit::Failure;
use app::output::Screen;
use client::{AccountId, Client, CustomerRequest, Freshness};
use wechatpay::{Config, PemKeyPair, Server};

use super::customers::set_name;
use super::services::{offer_both_modes, open_account, open_score};

/// The offset of the listener's port from the gateway's gRPC port.
pub(super) const PORT_ABOVE: u16 = 400;

const MCHID: &str = "1000000001";
const APPID: &str = "wx0000000000000001";
const SERIAL_NO: &str = "01";
const PUBLIC_KEY_ID: &str = "PUB_KEY_ID_0001";

/// The merchant has its own account, because the listener takes over its webhook endpoint.
const MERCHANT: &str = "acc_wx_shop";
const PAYER: &str = "acc_wx_payer";
const EMPTY_PAYER: &str = "acc_wx_empty";

/// The payer's opening balance, in fen.
const OPENING: u64 = 10_000_000;

pub(super) struct Listener {
    pub(super) server: Server,
    /// What a merchant's code needs, by the name of its environment variable.
    settings: Vec<(&'static str, String)>,
}

impl Listener {
    /// Creates whatever is missing in `data`, and starts serving.
    pub(super) async fn start(
        data: &Path,
        gateway: &str,
        socket: TcpListener,
    ) -> Result<Self, Failure> {
        let address = socket.local_addr().map_err(|why| Failure::io("a port", &why))?;
        let data = std::path::absolute(data).map_err(|why| Failure::io(data.display(), &why))?;
        let file = |name: &str| data.join(name).display().to_string();
        let client = Client::connect(format!("http://{gateway}")).await?;
        let ((_, merchant), (_, payer), (_, empty_payer)) = tokio::try_join!(
            open_account(&client, MERCHANT, 0, async |id| offer_both_modes(&client, id).await),
            open_account(&client, PAYER, OPENING, async |id| prepare_payer(&client, id).await),
            open_account(&client, EMPTY_PAYER, 0, async |id| prepare_payer(&client, id).await),
        )?;
        set_name(&client, merchant, "示例商户 Sample Shop").await?;
        let service = client.find_service(merchant, "rental").await?;
        let use_first = client.find_service(merchant, "visit").await?;
        let settings = vec![
            ("URL", format!("http://{address}")),
            ("MCHID", MCHID.to_owned()),
            ("APPID", APPID.to_owned()),
            ("SERIAL_NO", SERIAL_NO.to_owned()),
            ("PRIVATE_KEY", file("merchant.key")),
            ("APIV3_KEY", make_keys(&data)?),
            ("PUBLIC_KEY", file("listener.pub")),
            ("PUBLIC_KEY_ID", PUBLIC_KEY_ID.to_owned()),
            ("SERVICE_ID", service.to_string().replace("svc_", "")),
            ("USE_FIRST_SERVICE_ID", use_first.to_string().replace("svc_", "")),
            ("OPENID", payer.to_string()),
            ("EMPTY_OPENID", empty_payer.to_string()),
        ];
        let config = format!(
            r#"listen = "{address}"
url = "http://{address}"
topology = "cluster.toml"
private_key = "listener.key"
public_key_id = "{PUBLIC_KEY_ID}"

[[merchants]]
mchid = "{MCHID}"
appid = "{APPID}"
account = "{MERCHANT}"
serial_no = "{SERIAL_NO}"
public_key = "merchant.pub"
apiv3_key = "merchant.apiv3"
test_payers = ["{PAYER}", "{EMPTY_PAYER}", "acc_lin", "acc_wang"]
"#
        );
        let path = data.join("wechatpay.toml");
        write_private(&path, &config)?;
        let server = Box::pin(wechatpay::start(&Config::load(&path)?, socket, client)).await?;
        Ok(Self { server, settings })
    }

    pub(super) fn show(&self, screen: &Screen) -> Result<(), Failure> {
        screen.line(&format!(
            "\nWeChat Pay API v3 (the wire format, not WeChat's service), for the merchant {MERCHANT}:\n"
        ))?;
        self.settings.iter().try_for_each(|(name, value)| {
            screen.line(&format!("  export WECHATPAY_{name}='{}'", value.replace('\'', r"'\''")))
        })
    }
}

/// Makes the keys unless they exist, and returns the APIv3 key, which is written last.
fn make_keys(data: &Path) -> Result<String, Failure> {
    let apiv3 = data.join("merchant.apiv3");
    if !apiv3.exists() {
        for owner in ["listener", "merchant"] {
            let pair = PemKeyPair::generate()?;
            write_private(&data.join(format!("{owner}.key")), &pair.private)?;
            write_private(&data.join(format!("{owner}.pub")), &pair.public)?;
        }
        write_private(&apiv3, &wechatpay::random_token())?;
    }
    app::input::read_text(&apiv3).map_err(|why| Failure::io(apiv3.display(), &why))
}

fn write_private(path: &Path, text: &str) -> Result<(), Failure> {
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|why| Failure::io(path.display(), &why))
}

/// Opening a score needs a card. It is unbound afterwards, so that a collection fails when the balance is short.
async fn prepare_payer(client: &Client, account: AccountId) -> Result<(), client::Error> {
    open_score(client, account).await?;
    for card in client.customer(account, Freshness::Linearizable).await?.cards {
        client.change_customer(&CustomerRequest::unbind((account, card.id))).await?;
    }
    Ok(())
}
