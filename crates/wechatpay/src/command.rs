//! `paycore wechatpay`.

use std::net::TcpListener;
use std::path::PathBuf;

use app::Invocation;
use app::exit::Failure;

use crate::config::Config;

/// Run a listener for WeChat Pay API v3 SDKs
///
/// Translates that wire format to calls of a gateway. It has no connection to WeChat's service.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wechatpay wechatpay.toml --endpoint 127.0.0.1:7100")]
pub struct Args {
    /// File with the listener's address, keys and merchants
    file: PathBuf,
}

/// Serves until the process receives a shutdown signal.
///
/// # Errors
/// When the configuration is wrong, the port is taken, or the cluster does not answer.
pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    app::logging::begin(&invocation.settings.log)?;
    let config = Config::load(&args.file)?;
    let addresses = app::block_on(app::listen::resolve(&config.listen))?;
    let socket = TcpListener::bind(addresses.as_slice())
        .map_err(|why| Failure::io(format!("cannot listen on {}", config.listen), &why))?;
    app::block_on(async {
        let client = invocation.settings.client.connect_lazy()?;
        let server = Box::pin(crate::start(&config, socket, client)).await?;
        tracing::info!(address = config.listen, "listening");
        let asked = app::signals::asked_to_stop().await;
        server.stop().await;
        asked
    })
}
