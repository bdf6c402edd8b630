//! A wallet's own [handle](crate::handle), and its budget for looking up others.
//!
//! A change claims the new handle, then releases the old one, and only then answers. So a refused
//! change loses nothing, and the old handle is free once the caller has the answer.

use bincode::{Decode, Encode};
use ledger::{Effect, Order, Present, Rejection, Step, TenantId, TransferId};

use super::body::Body;
use crate::event::EventKind;
use crate::handle::{Handle, Message};
use crate::model::calendar::BusinessDate;

/// Lookups by a wallet's sessions in a business day: plenty for new payees, and useless for a sweep.
pub const LOOKUPS_A_DAY_MAX: u8 = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct HandleState {
    own: Option<Handle>,
    /// The handle that is being claimed. With two claims at once, the release that follows one could
    /// undo the other.
    wanted: Option<Handle>,
    /// The last day with lookups, and how many.
    lookups: (BusinessDate, u8),
}

impl Body {
    #[must_use]
    pub fn handle(&self) -> Option<&Handle> {
        self.handles.as_ref()?.own.as_ref()
    }

    pub(super) fn set_handle(
        mut self,
        new: Option<Handle>,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let state = self.handles.get_or_insert_default();
        if state.wanted.is_some() {
            return Err(Rejection::HandleBusy);
        }
        if state.own == new {
            return Ok(Step::unchanged(record));
        }
        let Some(new) = new else {
            let step = self.replace_handle(None, record.tenant, present.transfer());
            return Ok(step.with(Effect::AnswerLater));
        };
        let new = Handle::parse(new.as_str()).filter(|it| *it == new);
        let entry = state.wanted.insert(new.ok_or(Rejection::InvalidCommand)?).entry(record.tenant);
        let claim = Message::Claim(self.account, present.transfer()).to(entry);
        Ok(self
            .step()
            .with(Effect::RequireOwner(self.account))
            .with(claim)
            .with(Effect::AnswerLater))
    }

    fn replace_handle(
        mut self,
        new: Option<Handle>,
        tenant: TenantId,
        request: TransferId,
    ) -> Step {
        let next = match std::mem::replace(&mut self.handles.get_or_insert_default().own, new) {
            Some(old) => Message::Release(self.account, Some(request)).to(old.entry(tenant)),
            None => Effect::Answer(request, Ok(())),
        };
        self.step().with(next).report(EventKind::CustomerChanged.to(self.account))
    }

    /// Continues a change after an entry has confirmed or refused a message.
    pub(super) fn hear_entry(
        mut self,
        message: &[u8],
        result: Result<(), Rejection>,
        record: &Order,
    ) -> Result<Step, Rejection> {
        Ok(match Message::read(message)? {
            Message::Release(_, request) => {
                Step::unchanged(record).with(request.map(|it| Effect::Answer(it, result)))
            }
            Message::Claim(_, request) => {
                let wanted = self.handles.as_mut().and_then(|state| state.wanted.take());
                match result.and(wanted.ok_or(Rejection::AccountClosed)) {
                    Ok(new) => self.replace_handle(Some(new), record.tenant, request),
                    Err(why) => self.step().with(Effect::Answer(request, Err(why))),
                }
            }
        })
    }

    /// Frees a closed wallet's handle, and the one that it is claiming.
    pub(super) fn release_handles(&mut self, tenant: TenantId) -> Vec<Effect> {
        let HandleState { own, wanted, .. } = *self.handles.take().unwrap_or_default();
        let release = |it: Handle| Message::Release(self.account, None).to(it.entry(tenant));
        own.into_iter().chain(wanted).map(release).collect()
    }

    pub(super) fn count_lookup(mut self, present: Present<'_>) -> Result<Step, Rejection> {
        let (state, today) = (self.handles.get_or_insert_default(), BusinessDate::at(present.now));
        let (day, count) = state.lookups;
        let count = if day == today { count } else { 0 };
        if count >= LOOKUPS_A_DAY_MAX {
            return Err(Rejection::TooManyLookups { until: today.plus_days(1).start() });
        }
        state.lookups = (today, count.saturating_add(1));
        Ok(self.step().with(Effect::RequireOwner(self.account)))
    }
}
