//! Resolves account names for one command, looking each up only once.
//!
//! Synchronous code needs names both outside and inside a command's runtime, so a separate thread
//! with its own connection queries the cluster. The thread starts at the first alias, so a command
//! that uses only ids never starts it.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::sync::mpsc::{SyncSender, sync_channel};

use access::TokenKind;
use app::config::settings;
use app::context::{Aliases, Meaning, bare};
use app::exit::{self, Failure};
use client::{AccountId, Client};
use tokio::sync::mpsc::{Receiver, Sender, channel};

use super::api_view::id;

type Question = (String, SyncSender<Meaning>);

pub(super) struct Resolver {
    settings: settings::Client,
    pub(super) aliases: Aliases,
    thread: OnceCell<Sender<Question>>,
    answers: RefCell<BTreeMap<String, Meaning>>,
    /// The names that were looked up and found, in that order.
    found: RefCell<Vec<(String, AccountId)>>,
}

impl Resolver {
    pub(super) fn new(settings: settings::Client, aliases: Aliases) -> Self {
        Self {
            settings,
            aliases,
            thread: OnceCell::new(),
            answers: RefCell::default(),
            found: RefCell::default(),
        }
    }

    pub(super) fn meaning(&self, text: &str) -> Meaning {
        if let Some(meaning) = self.aliases.literal_meaning(text) {
            return meaning;
        }
        self.answers.borrow_mut().entry(text.to_owned()).or_insert_with(|| self.ask(text)).clone()
    }

    pub(super) fn has_found_any(&self) -> bool {
        !self.found.borrow().is_empty()
    }

    /// Has a client say which aliases its ids came from.
    pub(super) fn declare(&self, client: Client) -> Client {
        client.with_aliases(self.found.borrow().iter().map(|(name, id)| (name.as_str(), *id)))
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
        if let Some(Ok(Some(account))) = &answer {
            self.found.borrow_mut().push((text.to_owned(), *account));
        }
        answer.unwrap_or_else(|| Err(Failure::internal("cannot start resolving aliases")))
    }
}

/// After one failed call, all later lookups fail at once, so that a long list waits for only one
/// timeout.
async fn answer(
    settings: &settings::Client,
    aliases: &Aliases,
    mut questions: Receiver<Question>,
) -> Result<(), Failure> {
    let mut connection = settings.connect().await;
    let header = settings.api_key.as_ref().map(|key| format!("Bearer {}", key.reveal()));
    let is_restricted = header.is_some_and(|it| TokenKind::of_header(it.as_bytes()).is_some());
    while let Some((text, reply)) = questions.recv().await {
        let asked = match &connection {
            Ok(client) if is_restricted => payee(client, &text).await,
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

/// Customer sessions and merchant keys cannot list aliases, so resolve the name as a payee. A
/// session can read any payee, and a key only its own.
async fn payee(client: &Client, text: &str) -> Result<Meaning, Failure> {
    match client.payee(bare(text)).await {
        Ok(payee) => Ok(Ok(id(&payee.account).parse().ok())),
        Err(error) => match error.code() {
            Some("ALIAS_NOT_FOUND" | "ACCOUNT_NOT_FOUND" | "INVALID_FIELD") => Ok(Ok(None)),
            Some("PERMISSION_DENIED") => Ok(Err(Failure::from(error)
                .saying(format!("this credential cannot look up `{text}`"))
                .with_hint("a merchant key knows only its own account's aliases; give another account by its id"))),
            _ => Err(failed(text, error)),
        },
    }
}

/// A lookup changes nothing, so an unanswered one is a temporary failure and not an unknown
/// outcome.
fn failed(text: &str, error: client::Error) -> Failure {
    let client::Error::Unknown { message } = &error else { return error.into() };
    Failure::new(exit::TEMPORARY, format!("cannot look up `{text}`: {message}; nothing was sent"))
        .with_hint("run the same command again")
}
