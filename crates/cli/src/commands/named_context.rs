//! `paycore context`: names for the clusters that the CLI works with.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde::Serialize;

use super::own_endpoint::replaces_key;
use app::Invocation;
use app::config::settings::{Secret, check_endpoint};
use app::context::{Aliases, Contexts, DEFAULT, Target};
use app::exit::Failure;
use app::options::{check_secret_argument, urls_of, with_scheme};
use app::output::{Paint, Show};

/// Name several clusters, and switch between them
///
/// A context holds a cluster's endpoint, CA, API key and topology. Commands use the one named by --context, or else the
/// file in PAYCORE_CONTEXT, or else the current one.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the contexts, and mark the current one
    #[command(after_help = "Example:\n  paycore context list")]
    List,
    /// Make a context the current one, for terminals and for this session
    #[command(after_help = "Example:\n  paycore context use staging")]
    Use {
        /// Name of the context; `default` is ~/.config/paycore/context.toml
        #[arg(value_name = "NAME")]
        name: String,
    },
    /// Add a context for an existing cluster
    #[command(
        after_help = "Example:\n  paycore context add staging --endpoint https://pay.internal:7100 --ca ca.pem"
    )]
    Add(Add),
    /// Remove a context
    ///
    /// Its API key is deleted with it, unless `paycore init` made the context: that key stays in the cluster's folder.
    #[command(after_help = "Example:\n  paycore context remove staging")]
    Remove {
        /// Name of the context
        #[arg(value_name = "NAME")]
        name: String,
    },
}

#[derive(Debug, clap::Args)]
struct Add {
    /// Name of the context
    #[arg(value_name = "NAME")]
    name: String,
    /// gRPC address of a gateway, or several separated by commas
    #[arg(short, long, value_name = "URL")]
    endpoint: String,
    /// PEM file of the gateway's CA [default: the system's CAs]
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// API key to store, for a gateway on loopback; for any other, set PAYCORE_API_KEY
    #[arg(long, value_name = "KEY", env = "PAYCORE_API_KEY", hide_env = true)]
    api_key: Option<Secret>,
    /// Allow the API key to go to another machine without TLS
    #[arg(long)]
    plaintext: bool,
    /// Topology file, for `paycore cluster`
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let contexts = Contexts::of_user()?;
    match &args.command {
        Command::List => {}
        Command::Use { name } => choose(&contexts, name)?,
        Command::Add(add) => contexts.add(&add.name, &add.target()?)?,
        Command::Remove { name } => contexts.remove(name)?,
    }
    invocation.screen.show(&Listing::read(&contexts)?)?;
    if let Some(file) = app::context::path_in_environment() {
        invocation.screen.warn(format_args!(
            "PAYCORE_CONTEXT is set, so commands use {} and not the current context",
            file.display()
        ));
    }
    Ok(())
}

/// An exported key would follow the switch to the other cluster.
fn choose(contexts: &Contexts, name: &str) -> Result<(), Failure> {
    let key = std::env::var("PAYCORE_API_KEY").unwrap_or_default();
    let is_switch = contexts.current()?.as_deref().unwrap_or(DEFAULT) != name;
    if is_switch && !key.is_empty() && replaces_key(&Aliases::open(contexts.find(name)?)?, &key) {
        let why = format!("the context `{name}` has its own API key, but PAYCORE_API_KEY is set");
        return Err(Failure::config(why).with_hint("unset it first"));
    }
    contexts.choose(name)
}

impl Add {
    fn target(&self) -> Result<Target, Failure> {
        let endpoint = with_scheme(&self.endpoint);
        let schemes: &[&str] = if self.ca.is_some() { &["https"] } else { &["https", "http"] };
        let is_usable =
            |url: &str| url::Url::parse(url).is_ok_and(|url| schemes.contains(&url.scheme()));
        if !urls_of(&endpoint).all(is_usable) || check_endpoint(&endpoint).is_err() {
            return Err(Failure::usage(format!("--endpoint: `{}` cannot be used", self.endpoint))
                .with_hint("write https://HOST:PORT, or http://HOST:PORT without --ca; a list has one scheme"));
        }
        let in_variable = std::env::var("PAYCORE_API_KEY").ok();
        if self.api_key.as_ref().map(Secret::reveal) != in_variable.as_deref() {
            check_secret_argument("--api-key", urls_of(&endpoint), "set PAYCORE_API_KEY")?;
        }
        Ok(Target {
            endpoint,
            ca: self.ca.as_deref().map(absolute).transpose()?,
            api_key: self.api_key.clone().filter(|key| !key.reveal().is_empty()),
            plaintext: self.plaintext,
            topology: self.topology.as_deref().map(absolute).transpose()?,
        })
    }
}

/// The absolute path of an existing file. Symlinks are not resolved, because a mounted secret is
/// rotated behind one.
fn absolute(file: &Path) -> Result<PathBuf, Failure> {
    let path = file.metadata().and_then(|_| std::path::absolute(file));
    path.map_err(|why| Failure::io(file.display(), &why))
}

#[derive(Serialize)]
struct Listing {
    contexts: Vec<Entry>,
}

#[derive(Serialize)]
struct Entry {
    name: String,
    is_current: bool,
    endpoint: Option<String>,
    has_api_key: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

impl Listing {
    fn read(contexts: &Contexts) -> Result<Self, Failure> {
        let current = contexts.current()?;
        let entry = |name: String| {
            let file = contexts.find(&name).and_then(Aliases::open);
            let settings = file.as_ref().map(Aliases::settings).unwrap_or_default();
            let setting = |wanted: &str| settings.iter().find(|(key, _)| *key == wanted);
            Entry {
                is_current: name == current.as_deref().unwrap_or(DEFAULT),
                endpoint: setting("client.endpoint")
                    .and_then(|(_, url)| url.as_str())
                    .map(str::to_owned),
                has_api_key: setting("client.api_key").is_some(),
                problem: file.err().map(|failure| failure.to_string()),
                name,
            }
        };
        Ok(Self { contexts: contexts.names()?.into_iter().map(entry).collect() })
    }
}

impl Show for Listing {
    fn text(&self, paint: Paint) -> String {
        let width = self.contexts.iter().map(|entry| entry.name.len()).max().unwrap_or(0);
        let line = |Entry { name, is_current, endpoint, has_api_key, problem }: &Entry| {
            let mark = if *is_current { '*' } else { ' ' };
            let about = problem.as_ref().or(endpoint.as_ref()).cloned();
            let about = about.unwrap_or_else(|| paint.dim("the client.endpoint setting"));
            let key = if *has_api_key { ", with an API key" } else { "" };
            format!("{mark} {name:width$}  {about}{key}")
        };
        self.contexts.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.contexts.iter().map(serde_json::to_string).collect()
    }
}
