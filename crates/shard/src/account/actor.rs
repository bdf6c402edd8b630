//! An account's actix actor.
//!
//! The group's actor is the executor of its account actors. They share its thread, and each handles a message at once, so an actix
//! mailbox would never hold more than that message. The executor therefore calls the handler itself, which saves each request an
//! allocation, a wake-up and several cache misses. Requests that must wait do so in the account's own mailbox.

use actix::{Actor, Context, Handler, Message, MessageResult};
use ledger::ScopedKey;

use super::state::{AccountActor, AccountState, Admission, Complete, Completed, Submit};

#[derive(Default)]
pub(crate) struct ActixAccount {
    account: Account,
    context: Box<Context<Account>>,
}

#[derive(Default)]
struct Account(AccountState);

impl Actor for Account {
    type Context = Context<Self>;
}

impl Message for Submit {
    type Result = Admission;
}

impl Handler<Submit> for Account {
    type Result = MessageResult<Submit>;

    fn handle(&mut self, message: Submit, _: &mut Self::Context) -> Self::Result {
        MessageResult(self.0.submit(message))
    }
}

impl Message for Complete {
    type Result = Completed;
}

impl Handler<Complete> for Account {
    type Result = MessageResult<Complete>;

    fn handle(&mut self, message: Complete, _: &mut Self::Context) -> Self::Result {
        MessageResult(self.0.complete(message))
    }
}

impl AccountActor for ActixAccount {
    fn submit(&mut self, message: Submit) -> Admission {
        self.account.handle(message, &mut self.context).0
    }

    fn complete(&mut self, message: Complete) -> Completed {
        self.account.handle(message, &mut self.context).0
    }

    fn has(&mut self, key: ScopedKey) -> bool {
        self.account.0.has(key)
    }
}
