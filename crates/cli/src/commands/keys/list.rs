//! `paycore keys list`.

use std::path::{Path, PathBuf};

use access::keyring::Scope;
use jiff::Timestamp;
use serde::Serialize;

use crate::commands::context::CliContext;
use crate::commands::directory::scope;
use app::exit::Failure;
use app::output::{Paint, Show};
use app::{Invocation, key_file};

/// List API keys, without their secrets
///
/// Lists the keys stored in the cluster, which needs an operator key. Expired keys are included. With --tenant, lists
/// only that tenant's keys.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore keys list")]
pub(super) struct Args {
    /// List the keys in this key file instead
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

#[derive(Serialize)]
struct KeyList {
    keys: Vec<Key>,
}

#[derive(Serialize)]
struct Key {
    name: String,
    tenant: u32,
    scope: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires: Option<String>,
}

pub(super) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let mut keys = match &args.file {
        Some(file) => in_file(file)?,
        None => in_cluster(invocation)?,
    };
    keys.retain(|key| {
        invocation.connection.credentials.tenant.is_none_or(|tenant| tenant == key.tenant)
    });
    keys.sort_by(|one, other| one.name.cmp(&other.name));
    invocation.screen.show(&KeyList { keys })?;
    if args.file.is_none() {
        invocation
            .screen
            .say(format_args!("to list the keys in a gateway's key file, pass --file"));
    }
    Ok(())
}

fn in_file(file: &Path) -> Result<Vec<Key>, Failure> {
    let keyring = key_file::load(file).map_err(|problem| Failure::of_problems(&[problem]))?;
    let keys = keyring.entries().map(|key| Key {
        name: key.name.clone(),
        tenant: key.tenant.0,
        scope: key.scopes.widest().map_or("none", Scope::name),
        expires: key.expires.and_then(|at| Timestamp::try_from(at).ok()).map(|at| at.to_string()),
    });
    Ok(keys.collect())
}

fn in_cluster(invocation: &Invocation) -> Result<Vec<Key>, Failure> {
    let context = CliContext::new(invocation)?;
    let directory = app::block_on(async { Ok(context.connect().await?.directory().await?) })?;
    let keys = directory.api_keys.into_iter().map(|key| Key {
        scope: scope(key.scope()),
        name: key.name,
        tenant: key.tenant,
        expires: key.expire_time.map(|at| at.to_string()),
    });
    Ok(keys.collect())
}

impl Show for KeyList {
    fn text(&self, paint: Paint) -> String {
        let Some(width) = self.keys.iter().map(|key| key.name.len().max("name".len())).max() else {
            return "no keys".to_owned();
        };
        let mut lines =
            vec![paint.bold(&format!("{:<width$}  tenant      scope   expires", "name"))];
        lines.extend(self.keys.iter().map(|Key { name, tenant, scope, expires }| {
            let expires = expires.as_deref().unwrap_or("never");
            format!("{name:<width$}  {tenant:<10}  {scope:<6}  {expires}")
        }));
        lines.join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.keys.iter().map(serde_json::to_string).collect()
    }
}
