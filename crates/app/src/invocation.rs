//! What surrounds one invocation: the screen, and the settings that hold.

use std::future::poll_fn;
use std::pin::pin;

use crate::config::{Flag, Layers, Problem, Settings};
use crate::context::{self, Aliases};
use crate::exit::Failure;
use crate::options::Global;
use crate::output::{Color, Format, Screen, Streams};

/// What surrounds one invocation.
#[derive(Clone, Debug)]
pub struct Invocation {
    /// Where it writes.
    pub screen: Screen,
    /// The settings that hold for it.
    pub settings: Settings,
    /// Where they came from.
    pub layers: Layers,
}

impl Invocation {
    /// Gathers settings: files, environment, and flags above all. `reach` are the flags of a command that speaks for a
    /// person; for those, and only those, the context file counts too.
    ///
    /// # Errors
    /// When any of them is wrong.
    pub fn gather(global: &Global, reach: Option<Vec<Flag>>) -> Result<Self, Failure> {
        let layers = layers(global, reach)?;
        let settings = layers.settings().map_err(|wrong| Failure::of_problems(&wrong))?;
        let screen = Screen::new(
            settings.output.format,
            settings.output.color,
            global.quiet,
            Streams::of_process(),
        );
        Ok(Self { screen, settings, layers })
    }

    /// The names that this person gave to accounts.
    ///
    /// # Errors
    /// When the context file is there and cannot be read.
    pub fn aliases(&self) -> Result<Aliases, Failure> {
        Aliases::open(context::path()?)
    }
}

/// A screen by flags alone: for telling that the settings cannot be read.
pub fn bare_screen(global: &Global) -> Screen {
    let color = if global.no_color { Color::Never } else { Color::Auto };
    Screen::new(global.output.unwrap_or(Format::Table), color, global.quiet, Streams::of_process())
}

/// Runs a command's calls to their end, on this thread.
///
/// # Errors
/// As the future; and when the process may not open another file.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let (mut future, mut result) = (Box::pin(future), None);
    runtime::block_on(pin!(poll_fn(|context| {
        future.as_mut().poll(context).map(|output| result = Some(output))
    })))
    .map_err(|why| Failure::io("cannot start the async runtime", &why))?;
    result.expect("the future has ended")
}

fn layers(global: &Global, reach: Option<Vec<Flag>>) -> Result<Layers, Failure> {
    // Without a home there is no context, which only those miss who name aliases.
    let path = reach.as_ref().and_then(|_| context::path().ok());
    let context = path.map(Aliases::open).transpose()?;
    let named = context.as_ref().map(|context| (context.path(), context.settings()));
    let flags = global.flags().into_iter().chain(reach.unwrap_or_default()).collect();
    Layers::gather(global.config.as_deref(), named, flags)
        .map_err(|wrong: Problem| Failure::of_problems(&[wrong]))
}
