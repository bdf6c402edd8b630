//! The request that creates an envelope, attached to the request that pays it.
//!
//! Each of the two keeps its own fingerprint and outcome. So sending them together has the same
//! result as sending them one after the other, and a retry may use either form.

use bincode::{Decode, Encode};

use crate::codec;
use crate::model::amount::Currency;
use crate::model::annotation::Annotation;
use crate::model::id::OrderId;
use crate::model::key::{Operation, ScopedKey};
use crate::protocol::batch::{
    Attached, Attachments, Command, Request, SEED_BYTES, command_fingerprint,
};

/// The fields of a [`Command::Make`], and its annotation.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Creation {
    pub(crate) order: OrderId,
    currency: Currency,
    pub(crate) terms: Vec<u8>,
    seed: [u8; SEED_BYTES],
    annotation: Annotation,
}

impl Creation {
    /// The key under which it is applied.
    #[must_use]
    pub const fn scoped_key(&self, payment: &Request) -> ScopedKey {
        let Request { key, tenant, .. } = *payment;
        ScopedKey { key, subject: self.order.to_u128(), tenant, operation: Operation::Make }
    }

    /// The request that it stands for, and that request's fingerprint.
    pub(crate) fn request(&self, payment: &Request) -> (Request, u128) {
        let Self { order, currency, terms, seed, annotation } = self.clone();
        let command = Command::Make { order, currency, terms, seed };
        let (fingerprint, command) = if annotation.is_empty() {
            let mut bytes = Vec::with_capacity(128);
            codec::put_hot(&command, &mut bytes);
            (command_fingerprint(&command, &bytes), command)
        } else {
            let pair_tags = payment.command.attachments().and_then(|it| it.pair_tags.clone());
            let attachments = Attachments { annotation, pair_tags, ..Attachments::default() };
            let attached = Box::new(Attached::new(attachments, command));
            (attached.fingerprint(), Command::Attached(attached))
        };
        (Request { key: payment.key, tenant: payment.tenant, command }, fingerprint)
    }
}

impl Request {
    /// Makes this payment create its envelope first. `make` is a [`Command::Make`] on the same
    /// shard; any other command is ignored.
    pub fn create_first(&mut self, make: &Command) {
        let Command::Make { order, currency, terms, seed } = make.bare().clone() else { return };
        let annotation = make.attachments().map(|it| it.annotation.clone()).unwrap_or_default();
        let creation = Creation { order, currency, terms, seed, annotation };
        self.attach(|it| it.creation = Some(Box::new(creation)));
    }

    /// The annotation that it stores: its creation's, or its own.
    #[inline]
    #[must_use]
    pub fn annotation(&self) -> Option<&Annotation> {
        let attached = self.command.attachments()?;
        Some(attached.creation.as_ref().map_or(&attached.annotation, |it| &it.annotation))
    }

    /// A copy whose text has only the last digits of card numbers. `None` if it has no such number.
    #[inline]
    #[must_use]
    pub fn with_masked_cards(&self) -> Option<Self> {
        self.annotation().filter(|it| it.may_have_card_number())?;
        let mut masked = self.clone();
        masked.attach(|it| {
            it.annotation.mask_card_numbers();
            if let Some(creation) = &mut it.creation {
                creation.annotation.mask_card_numbers();
            }
        });
        (masked != *self).then_some(masked)
    }

    #[inline]
    pub(crate) fn creation(&self) -> Option<&Creation> {
        self.command.attachments()?.creation.as_deref()
    }
}
