//! An account's actix actor.
//!
//! The shard's actor is the executor of its account actors: it sends one a message, and then runs it until its mailbox is
//! empty. As tasks of their own they would run on the same thread anyway, but each request would cost a wake-up, and a frame's
//! requests would have to be put back in order.

use std::cell::Cell;
use std::rc::Rc;

use actix::dev::ContextFut;
use actix::{Actor, Addr, Context, Handler, Message};
use futures::FutureExt;
use ledger::ScopedKey;

use super::state::{AccountActor, AccountState, Admission, Complete, Completed, Submit};

/// A running actor. Dropping this stops it.
pub(crate) struct ActixAccount {
    address: Addr<Account>,
    task: ContextFut<Account, Context<Account>>,
    replies: Rc<Replies>,
}

#[derive(Default)]
struct Account {
    state: AccountState,
    replies: Rc<Replies>,
}

/// The actor's reply to its last message. A channel for each reply would cost more than the message.
#[derive(Default)]
struct Replies {
    admission: Cell<Option<Admission>>,
    completed: Cell<Option<Completed>>,
    has: Cell<Option<bool>>,
}

#[derive(Message)]
#[rtype(result = "()")]
enum AccountMessage {
    Submit(Submit),
    Complete(Complete),
    Has(ScopedKey),
}

impl Actor for Account {
    type Context = Context<Self>;
}

impl Handler<AccountMessage> for Account {
    type Result = ();

    fn handle(&mut self, message: AccountMessage, _: &mut Self::Context) {
        let Self { state, replies } = self;
        match message {
            AccountMessage::Submit(new) => replies.admission.set(Some(state.submit(new))),
            AccountMessage::Complete(done) => replies.completed.set(Some(state.complete(done))),
            AccountMessage::Has(key) => replies.has.set(Some(state.has(key))),
        }
    }
}

impl Default for ActixAccount {
    fn default() -> Self {
        let account = Account::default();
        let replies = Rc::clone(&account.replies);
        let task = Context::new().into_future(account);
        Self { address: task.address(), task, replies }
    }
}

impl ActixAccount {
    fn ask<T>(&mut self, message: AccountMessage, reply: fn(&Replies) -> &Cell<Option<T>>) -> T {
        self.address.do_send(message);
        (&mut self.task).now_or_never();
        reply(&self.replies).take().expect("the actor has handled its mailbox")
    }
}

impl AccountActor for ActixAccount {
    fn submit(&mut self, message: Submit) -> Admission {
        self.ask(AccountMessage::Submit(message), |replies| &replies.admission)
    }

    fn complete(&mut self, message: Complete) -> Completed {
        self.ask(AccountMessage::Complete(message), |replies| &replies.completed)
    }

    fn has(&mut self, key: ScopedKey) -> bool {
        self.ask(AccountMessage::Has(key), |replies| &replies.has)
    }
}
