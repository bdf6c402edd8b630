//! The environment of one command invocation: its output and its effective settings.

use std::future::poll_fn;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;

use crate::config::{Flag, Layers, Problem, Settings};
use crate::context::{self, Aliases, Contexts};
use crate::exit::Failure;
use crate::options::{Connection, Global, check_secret_argument, urls_of};
use crate::output::{Color, Format, Screen, Streams};
use crate::unanswered::Unanswered;

/// What a command line asks for.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Typed {
    /// The command's names and arguments, in a fixed order.
    pub words: Vec<String>,
    pub idempotency_key: Option<String>,
}

#[derive(Clone, Debug)]
pub struct Invocation {
    pub screen: Screen,
    pub settings: Settings,
    /// The origin of each setting.
    pub layers: Layers,
    /// The connection flags as typed, for a command that takes `--tenant` or `--reason` as an argument.
    pub connection: Connection,
    pub unanswered: Arc<Unanswered>,
    /// The value of `--context`.
    context: Option<String>,
}

impl Invocation {
    /// Merges the settings of files, the environment and flags, of which flags win. Only a client
    /// command has `flags`, and only it reads the context file.
    pub fn gather(
        global: &Global,
        connection: Connection,
        flags: Option<Vec<Flag>>,
        typed: Typed,
    ) -> Result<Self, Failure> {
        // Without a home directory there is no context file. That is an error only when aliases are
        // used.
        let file = match flags {
            Some(_) => named_context(global.context.as_deref())?.or_else(|| context::path().ok()),
            None => None,
        };
        let has_flag = |key: &str| flags.iter().flatten().any(|flag| flag.key == key);
        let has_key_flag = has_flag("client.api_key");
        let may_follow_context = flags.is_some() && !has_flag("client.endpoint");
        let layers = layers(global, file.clone(), flags)?;
        let settings = layers.settings().map_err(|wrong| Failure::of_problems(&wrong))?;
        if may_follow_context && !layers.is_from_variable("client.endpoint") {
            Contexts::check_chosen_here(global.context.as_deref())?;
        }
        if has_key_flag {
            let instead = "set PAYCORE_API_KEY, or use a context";
            check_secret_argument("--api-key", urls_of(&settings.client.endpoint), instead)?;
        }
        let screen = Screen::new(
            settings.output.format,
            settings.output.color,
            global.quiet,
            Streams::of_process(),
        );
        // Not the endpoint: a rerun after a gateway's failure often names another gateway.
        let (file, tenant) = (file.map(|file| file.display().to_string()), &settings.client.tenant);
        let [scope, digest] =
            [serde_json::json!([file, tenant]), serde_json::json!([file, tenant, typed.words])]
                .map(|asked| xxhash_rust::xxh3::xxh3_64(asked.to_string().as_bytes()));
        let unanswered = Arc::new(Unanswered::new(scope, digest, typed.idempotency_key));
        let context = global.context.clone();
        Ok(Self { screen, settings, layers, connection, unanswered, context })
    }

    /// The value of `--context`.
    pub fn context_flag(&self) -> Option<&str> {
        self.context.as_deref()
    }

    pub fn aliases(&self) -> Result<Aliases, Failure> {
        Aliases::open(named_context(self.context.as_deref())?.map_or_else(context::path, Ok)?)
    }

    /// The topology for a cluster command without `--topology`. It comes from the environment, the
    /// context or the settings, in that order.
    ///
    /// # Errors
    /// When a named context has no topology, because the machine's own may belong to another
    /// cluster.
    pub fn topology(&self) -> Result<PathBuf, Failure> {
        let setting = self.settings.cluster.topology.clone();
        if self.layers.is_from_variable("cluster.topology") {
            return Ok(setting);
        }
        Contexts::check_chosen_here(self.context.as_deref())?;
        match Contexts::selected(self.context.as_deref())?.filter(|name| name != context::DEFAULT) {
            Some(name) => self.aliases()?.topology().ok_or_else(|| {
                Failure::config(format!("the context `{name}` has no topology"))
                    .with_hint("pass --topology FILE, or select another context with --context")
            }),
            // Cluster commands also run as a service user, which may be unable to read any context.
            None => Ok(self.aliases().ok().and_then(|file| file.topology()).unwrap_or(setting)),
        }
    }
}

/// A screen configured from flags only, for reporting that the settings cannot be read.
pub fn bare_screen(global: &Global) -> Screen {
    let color = if global.no_color { Color::Never } else { Color::Auto };
    Screen::new(global.output.unwrap_or(Format::Table), color, global.quiet, Streams::of_process())
}

/// Runs a future to completion on this thread.
///
/// # Errors
/// When the future fails, or the runtime cannot start because the process is out of file
/// descriptors.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let (mut future, mut result) = (Box::pin(future), None);
    runtime::block_on(pin!(poll_fn(|context| {
        future.as_mut().poll(context).map(|output| result = Some(output))
    })))
    .map_err(|why| Failure::io("cannot start the async runtime", &why))?;
    result.expect("the future has ended")
}

/// The file of the selected named context, if there is one.
fn named_context(flag: Option<&str>) -> Result<Option<PathBuf>, Failure> {
    Contexts::selected(flag)?.map(|name| Contexts::of_user()?.find(&name)).transpose()
}

fn layers(
    global: &Global,
    context: Option<PathBuf>,
    flags: Option<Vec<Flag>>,
) -> Result<Layers, Failure> {
    let context = context.map(Aliases::open).transpose()?;
    let named = context.as_ref().map(|context| (context.path(), context.settings()));
    let flags = global.flags().into_iter().chain(flags.unwrap_or_default()).collect();
    Layers::gather(global.config.as_deref(), named, flags)
        .map_err(|wrong: Problem| Failure::of_problems(&[wrong]))
}
