//! Sends and handles the messages of two-phase commit.

use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TransferId};
use crate::model::key::ScopedKey;
use crate::protocol::batch::LEGS_MAX;
use crate::protocol::message::Message;
use crate::protocol::message::two_phase::{Kind, TransactionMessage, Veto};

impl Ledger {
    pub(super) fn send_transaction(&mut self, peer: u16, id: TransferId, kind: Kind) {
        let message = TransactionMessage { id, kind };
        match &mut self.output.direct {
            Some(direct) => direct.push((peer, message)),
            None => self.channels.send(peer, Message::Transaction(Box::new(message))),
        }
    }

    /// Takes a message from a channel.
    #[inline(never)]
    pub(crate) fn deliver_transaction(
        &mut self,
        position: u16,
        from: u16,
        message: &TransactionMessage,
        fetched: &Fetched,
    ) {
        for (currency, minor) in message.money() {
            self.cuts.arrived(from, *currency, *minor);
        }
        if let Some(answer) = self.take_transaction(position, from, message.clone(), fetched) {
            self.send_transaction(from, answer.id, answer.kind);
        }
    }

    /// Acts on a message, and returns the answer to it.
    pub(crate) fn take_transaction(
        &mut self,
        position: u16,
        from: u16,
        TransactionMessage { id, kind }: TransactionMessage,
        fetched: &Fetched,
    ) -> Option<TransactionMessage> {
        let kind = match kind {
            Kind::Vote(veto) => {
                self.count_answer(position, id, from, Some(veto));
                return None;
            }
            Kind::Reserved(funds) => {
                if self.transactions.note_funds(&id, funds) {
                    self.count_answer(position, id, from, Some(None));
                }
                return None;
            }
            Kind::Done => {
                self.count_answer(position, id, from, None);
                return None;
            }
            Kind::Report(report) => {
                self.take_report(id, report);
                return None;
            }
            Kind::Fence(first, payers) => {
                Kind::Vote(Some(self.take_fence(first, payers, fetched)?))
            }
            // No coordinator sends such a part, and it could not be posted.
            Kind::Prepare(part) | Kind::Reserve(part, _)
                if part.legs.len() > LEGS_MAX
                    || id.shard != from
                    || self.transactions.prepared(&id).is_some() =>
            {
                return None;
            }
            Kind::PrepareSized(part, _) if part.legs.len() > LEGS_MAX || id.shard != from => {
                return None;
            }
            Kind::Prepare(part) => Kind::Vote(self.prepare_part(id, part, &[]).err()),
            Kind::Reserve(part, flexible) => match self.reserve_funds(id, &part, flexible) {
                Ok(funds) => Kind::Reserved(funds),
                Err(veto) => Kind::Vote(Some(veto)),
            },
            Kind::PrepareSized(part, requested) => {
                self.release_part(id);
                Kind::Vote(self.prepare_part(id, part, &requested).err())
            }
            Kind::Confirm => Kind::Vote(self.confirm_part(id).err()),
            Kind::Commit(_) => {
                self.post_part(position, id, None, None);
                Kind::Done
            }
            Kind::CommitOn(_, sent_on) => {
                self.post_part(position, id, Some(sent_on), None);
                Kind::Done
            }
            Kind::CommitPart(_, sent_on, amounts) => {
                self.post_part(position, id, sent_on, Some(&amounts));
                Kind::Done
            }
            Kind::Abort => {
                self.release_part(id);
                Kind::Done
            }
        };
        Some(TransactionMessage { id, kind })
    }

    /// After a veto, the coordinator ignores this shard's next vote.
    fn take_fence(
        &mut self,
        first: ScopedKey,
        payers: Vec<AccountId>,
        fetched: &Fetched,
    ) -> Option<Veto> {
        let keys = self.keys_to_fence(first, payers.into_iter().take(LEGS_MAX), fetched);
        keys.map(|keys| self.fence(first, keys)).err().map(|why| Veto::debit(0, why))
    }
}
