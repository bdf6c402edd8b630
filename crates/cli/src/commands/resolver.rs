//! Resolves the names of one command, each once.
//!
//! Names are needed by synchronous code both outside and inside a command's runtime, so a thread with its own connection asks
//! the cluster. It starts with the first alias; a command that meets only ids needs none.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::sync::mpsc::{SyncSender, sync_channel};

use app::config::settings;
use app::context::{Aliases, Meaning};
use app::exit::{self, Failure};
use tokio::sync::mpsc::{Receiver, Sender, channel};

type Question = (String, SyncSender<Meaning>);

pub(super) struct Resolver {
    settings: settings::Client,
    pub(super) aliases: Aliases,
    thread: OnceCell<Sender<Question>>,
    answers: RefCell<BTreeMap<String, Meaning>>,
}

impl Resolver {
    pub(super) fn new(settings: settings::Client, aliases: Aliases) -> Self {
        Self { settings, aliases, thread: OnceCell::new(), answers: RefCell::default() }
    }

    pub(super) fn meaning(&self, text: &str) -> Meaning {
        if let Some(meaning) = self.aliases.literal_meaning(text) {
            return meaning;
        }
        self.answers.borrow_mut().entry(text.to_owned()).or_insert_with(|| self.ask(text)).clone()
    }

    fn ask(&self, text: &str) -> Meaning {
        let thread = self.thread.get_or_init(|| {
            let (sender, questions) = channel(1);
            let (settings, aliases) = (self.settings.clone(), self.aliases.clone());
            std::thread::spawn(move || app::block_on(answer(&settings, &aliases, questions)));
            sender
        });
        let (reply, answered) = sync_channel(1);
        let answer =
            thread.try_send((text.to_owned(), reply)).ok().and_then(|()| answered.recv().ok());
        answer.unwrap_or_else(|| Err(Failure::internal("cannot start resolving aliases")))
    }
}

/// After one failed call, all later questions fail at once, so that a long list waits for only one time-out.
async fn answer(
    settings: &settings::Client,
    aliases: &Aliases,
    mut questions: Receiver<Question>,
) -> Result<(), Failure> {
    let mut connection = settings.connect().await;
    while let Some((text, reply)) = questions.recv().await {
        let asked = match &connection {
            Ok(client) => aliases.meaning(client, &text).await.map_err(|why| failed(&text, why)),
            Err(failure) => Err(failure.clone()),
        };
        if let Err(failure) = &asked {
            connection = Err(failure.clone());
        }
        drop(reply.send(asked.unwrap_or_else(Err)));
    }
    Ok(())
}

/// A lookup without an answer leaves no outcome in doubt.
fn failed(text: &str, error: client::Error) -> Failure {
    let client::Error::Unknown { message } = &error else { return error.into() };
    Failure::new(exit::TEMPORARY, format!("cannot look up `{text}`: {message}; nothing was sent"))
        .with_hint("run the same command again")
}
