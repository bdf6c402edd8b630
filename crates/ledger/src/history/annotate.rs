//! Stores the annotation of a request, and copies it to the shards that the request reaches.
//!
//! A copy enters a channel ahead of the request's money and notices. So a posting or an event has its
//! annotation from the start, and reading a statement never needs another shard. The exception is the
//! payer of a charge on another shard, whose copy comes back just ahead of the payment's outcome.
//! A [direct payment](crate::cross_shard) hands its copy over within the step.

use crate::codec;
use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::annotated::{IndexEntry, ObjectType, metadata_index};
use crate::history::children::{ChildScan, SharedValue};
use crate::history::cold::ColdName;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::annotation::Annotation;
use crate::model::id::{AccountId, OrderId};
use crate::model::posting::JournalKind;
use crate::orders::open_orders::Greeting;
use crate::privacy::Cipher;
use crate::protocol::batch::{Attachments, Command, PairTag, Request};
use crate::protocol::message::privacy::{KeyId, PrivacyMessage, TextKey};
use crate::protocol::message::{Annotated, Message, StoredAnnotation};
use crate::protocol::rejection::Rejection;

/// The longest stored annotation that stays in memory with its envelope: any greeting, and a few pairs.
const GREETING_BYTES_MAX: usize = 512;

/// The annotation of the request that is being executed.
pub(crate) struct Annotating {
    object: Annotated,
    /// Its stored form.
    value: Vec<u8>,
    /// A new annotation and its index. `None` for an order's existing one, which is only copied.
    new: Option<(Indexed, ObjectType)>,
}

/// An annotation, with a tag for each of its personal pairs or for none.
struct Indexed {
    stored: StoredAnnotation,
    tags: Vec<PairTag>,
    /// Whether it is a wallet's text.
    is_erasable: bool,
}

impl Command {
    /// The object whose stored annotation a bare command needs.
    #[inline]
    fn annotation_source(&self) -> Option<Annotated> {
        if let Self::Post { hold, .. } = self {
            Some(Annotated::Hold(*hold))
        } else if let Self::SetMetadata { account } = self {
            Some(Annotated::Account(*account))
        } else if let Self::Act { order, .. } = self {
            Annotated::order(*order)
        } else if let Self::Deliver { message: Some((_, Message::Pay(payment))), .. } = self
            && payment.kind == JournalKind::Order
        {
            let is_charge = |id: &OrderId| ObjectType::of_order(*id) == Some(ObjectType::Charge);
            OrderId::of_payee(payment.credit).filter(is_charge).map(Annotated::Order)
        } else {
            None
        }
    }

    /// The annotation that it carries, including its batch name.
    fn annotation(&self) -> Option<Annotation> {
        let Attachments { annotation, batch, .. } = self.attachments()?;
        let with_batch = batch.as_ref().and_then(|batch| annotation.with_batch(batch).ok());
        with_batch.or_else(|| (!annotation.is_empty()).then(|| annotation.clone()))
    }
}

impl Ledger {
    /// Asks for the annotation that a command needs, unless memory has it.
    #[inline]
    pub(crate) fn missing_annotation(&self, command: &Command, ask: &mut impl FnMut(ColdName)) {
        if let Some(source) = self.possible_source(command.bare())
            && self.greeting(source).is_none()
        {
            self.missing_newest(source.parent(), ask);
        }
    }

    /// The command's annotation source, unless it is known to have none. Otherwise each claim of an
    /// envelope would search all volumes.
    #[inline]
    fn possible_source(&self, command: &Command) -> Option<Annotated> {
        command.annotation_source().filter(|source| {
            !matches!(source, Annotated::Order(order) if self.orders.is_known_unannotated(order))
        })
    }

    /// An envelope that ends loses this within the entry. It sends nothing afterwards, so the loss changes no result.
    #[inline]
    fn greeting(&self, object: Annotated) -> Option<&Greeting> {
        if let Annotated::Order(order) = object { self.orders.greeting(&order) } else { None }
    }

    /// The stored form of an annotation that [`Self::missing_annotation`] has seen to.
    fn source_value<'a>(&'a self, object: Annotated, fetched: &'a Fetched) -> Option<&'a [u8]> {
        let cached = self.greeting(object).map(|it| &*it.value.bytes);
        cached.or_else(|| self.newest_child(object.parent(), fetched))
    }

    /// Decodes an annotation's stored form. An erased one has only its references.
    #[must_use]
    pub fn read_annotation(&self, value: &[u8]) -> Option<StoredAnnotation> {
        self.read_indexed(value).map(|read| read.stored)
    }

    fn read_indexed(&self, value: &[u8]) -> Option<Indexed> {
        let untagged = |stored| Indexed { stored, tags: Vec::new(), is_erasable: false };
        let Some((references, ciphertext)) = StoredAnnotation::encrypted(value) else {
            return StoredAnnotation::read(value).map(untagged);
        };
        let is_shown = !StoredAnnotation::parties(value).any(|it| self.keys.is_erased(it));
        let Some(plain) = is_shown.then(|| self.keys.decrypt(ciphertext)).flatten() else {
            return Some(untagged(references));
        };
        let (personal, length): (Annotation, _) = codec::take_cold(&plain).ok()?;
        let tags = plain.get(length..)?.as_chunks().0.iter().copied().map(PairTag).collect();
        let annotation = personal.with_references(references.annotation);
        Some(Indexed {
            stored: StoredAnnotation { annotation, ..references },
            tags,
            is_erasable: true,
        })
    }

    /// How a request's annotation is indexed, given whose text it is.
    fn indexed(&self, request: &Request, mut annotation: Annotation) -> Indexed {
        if self.has(Feature::MaskedCardNumbers) {
            annotation.mask_card_numbers();
        }
        let mut tags = Vec::new();
        match self.output.author.cipher {
            _ if !self.has(Feature::KeyedMetadata) => {}
            Cipher::Plain => {}
            Cipher::Erased => annotation.erase(),
            Cipher::Key(_) => {
                let sent = request.command.attachments().and_then(|it| it.pair_tags.as_ref());
                let whole = sent.filter(|tags| tags.len() == annotation.personal_pairs().count());
                tags.extend(whole.into_iter().flatten());
            }
        }
        let stored = StoredAnnotation { tenant: request.tenant, annotation };
        Indexed { stored, tags, is_erasable: self.output.author.key.is_some() }
    }

    pub(crate) fn key_of_annotation(&self, value: &[u8]) -> Option<TextKey> {
        self.keys.key_of(StoredAnnotation::ciphertext(value)?)
    }

    /// The message that copies a stored annotation.
    fn copy_of(&self, object: Annotated, value: &[u8]) -> Option<Message> {
        let Some(key) = self.key_of_annotation(value) else {
            return Some(Message::Annotation(Box::new((object, self.read_annotation(value)?))));
        };
        Some(Message::Privacy(Box::new(PrivacyMessage::Annotation(key, object, value.to_vec()))))
    }

    /// Stores what [`Self::copy_of`] made. Returns whether the message is such a copy.
    pub(crate) fn take_copy(&mut self, message: &Message) -> bool {
        if let Message::Annotation(copy) = message {
            self.store_annotation(copy.0, &copy.1.bytes());
        } else if let Message::Privacy(message) = message
            && let PrivacyMessage::Annotation(key, object, value) = &**message
        {
            self.keys.keep(*key);
            self.store_annotation(*object, value);
        } else {
            return false;
        }
        true
    }

    /// Copies an envelope's annotation to another ledger. Returns whether it has one.
    #[inline(never)]
    pub(crate) fn copy_to(&mut self, order: OrderId, fetched: &Fetched, to: &mut Self) -> bool {
        let object = Annotated::Order(order);
        if let Some(Greeting { value, key }) = self.greeting(object)
            && let Some(key) = self.keys.get(*key)
        {
            to.keys.keep(key);
            to.add_shared_child(object.parent(), value);
            return true;
        }
        let Some(value) = self.source_value(object, fetched) else {
            self.orders.note_annotated(order, false);
            return false;
        };
        self.copy_of(object, value).is_some_and(|copy| to.take_copy(&copy))
    }

    /// Runs before a request is executed. The result must be passed to [`Self::end_annotation`].
    #[inline]
    pub(crate) fn begin_annotation(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Option<Box<Annotating>> {
        if matches!(request.command, Command::Transfer { .. }) {
            return None;
        }
        let annotating = self.annotation_of(position, request, fetched)?;
        self.channels.set_preface(self.copy_of(annotating.object, &annotating.value));
        Some(Box::new(annotating))
    }

    #[inline(never)]
    pub(crate) fn annotation_of(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Option<Annotating> {
        let command = request.command.bare();
        let (value, stored) = if let Some(annotation) = request.command.annotation() {
            let new = self.indexed(request, annotation);
            // A hold's posts are indexed too, and their requests do not know its pairs.
            let kept: &[_] = if matches!(command, Command::Hold { .. }) { &new.tags } else { &[] };
            let parties = self.other_parties(command, fetched);
            (new.stored.protected(&self.output.author, kept, &parties), new)
        } else {
            let object = self.possible_source(command)?;
            let value = self.source_value(object, fetched).map(<[u8]>::to_vec);
            if let Annotated::Order(order) = object {
                self.orders.note_annotated(order, value.is_some());
                return Some(Annotating { object, value: value?, new: None });
            }
            let stored = self.read_indexed(value.as_deref()?)?;
            (value?, stored)
        };
        let (object, index) = self.created_by(position, command, fetched)?;
        let new = Some((stored, index));
        self.has(Feature::Attachments).then_some(Annotating { object, value, new })
    }

    /// The object that a command creates if it succeeds.
    fn created_by(
        &self,
        position: u16,
        command: &Command,
        fetched: &Fetched,
    ) -> Option<(Annotated, ObjectType)> {
        let transfer = Annotated::Transfer(self.transfer_at(position));
        if let Command::Open { account, .. } = command {
            Some((Annotated::Account(*account), ObjectType::Account))
        } else if let Command::Hold { hold, .. } = command {
            Some((Annotated::Hold(*hold), ObjectType::Hold))
        } else if let Command::Make { order, .. } = command {
            // Creating an existing order under another key may succeed, and must not change it.
            let is_new = self.any_order(order, fetched).is_none();
            is_new.then_some(Annotated::Order(*order)).zip(ObjectType::of_order(*order))
        } else if let Command::Act { order, .. } = command {
            let is_refund = ObjectType::of_order(*order) == Some(ObjectType::Charge);
            Some((transfer, if is_refund { ObjectType::Refund } else { ObjectType::Transfer }))
        } else if let Command::Transaction { action, .. } = command {
            action.creates().then_some((transfer, ObjectType::Transfer))
        } else {
            let is_transfer = matches!(
                command,
                Command::Transfer { .. } | Command::MultiTransfer { .. } | Command::Post { .. }
            );
            is_transfer.then_some((transfer, ObjectType::Transfer))
        }
    }

    /// Runs after a request was executed, and before its money is dispatched. A rejection stores nothing.
    #[inline(never)]
    pub(crate) fn end_annotation(
        &mut self,
        Annotating { object, value, new }: &Annotating,
        request: &Request,
        executed: &Result<Option<Dispatch>, Rejection>,
    ) {
        if let Ok(Some(dispatch)) = executed {
            for away in &dispatch.away {
                self.channels.send_preface(self.shard_of(&away.credit));
            }
        }
        self.channels.set_preface(None);
        if let (Ok(_), Some((stored, index))) = (executed, new) {
            self.store_new_annotation(*object, value);
            let entry = IndexEntry { object: *object, subject: request.command.subject() };
            self.index_pairs(stored, *index, entry, &Annotation::default());
        }
    }

    /// An envelope's greeting also stays in memory for its claims, and shares its bytes with the stored record.
    fn store_new_annotation(&mut self, object: Annotated, value: &[u8]) {
        if let Annotated::Order(order) = object
            && ObjectType::of_order(order) == Some(ObjectType::Envelope)
            && value.len() <= GREETING_BYTES_MAX
            && let Some(key) = StoredAnnotation::ciphertext(value).and_then(KeyId::of)
        {
            let value = SharedValue::new(value);
            self.add_shared_child(object.parent(), &value);
            self.orders.note_annotated(order, true);
            self.orders.note_greeting(order, Greeting { value, key });
        } else {
            self.store_annotation(object, value);
        }
    }

    /// Sends a charge's annotation to the shard of its payer. Runs after a delivery that was applied.
    #[inline]
    pub(crate) fn annotate_payer(&mut self, from: u16, delivery: &Command, fetched: &Fetched) {
        if let Some(charge) = delivery.annotation_source()
            && let Some((_, _, None)) = self.output.unanswered.last()
            && let Some(value) = self.newest_child(charge.parent(), fetched)
            && let Some(copy) = self.copy_of(charge, value)
        {
            self.channels.send(from, copy);
        }
    }

    /// Replaces an account's metadata, and keeps its memo.
    #[cold]
    pub(crate) fn set_metadata(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        if !self.has(Feature::Attachments) {
            return Err(Rejection::InvalidCommand);
        }
        let (tenant, subject) = (request.tenant, request.command.subject());
        let account = self.owned(&AccountId::from_u128(subject), tenant)?;
        account.check_open()?;

        let object = Annotated::Account(account.id);
        let old =
            self.newest_child(object.parent(), fetched).and_then(|it| self.read_annotation(it));
        let old = old.unwrap_or_else(|| {
            // The first version is always the one that the account was opened with.
            let opened = StoredAnnotation { tenant, annotation: Annotation::default() };
            self.store_annotation(object, &opened.bytes());
            opened
        });
        let annotation = request.command.annotation().unwrap_or_default();
        let new = self.indexed(request, annotation.with_memo_of(&old.annotation));
        let value = new.stored.protected(&self.output.author, &[], &[]);
        self.store_annotation(object, &value);
        // The update's event shows this version, whatever comes later.
        self.store_annotation(Annotated::Transfer(self.transfer_at(position)), &value);
        self.index_pairs(
            &new,
            ObjectType::Account,
            IndexEntry { object, subject },
            &old.annotation,
        );
        self.write_account(account.changed(), None);
        Ok(())
    }

    pub(crate) fn store_annotation(&mut self, object: Annotated, value: &[u8]) {
        self.add_child(object.parent(), value);
        if let Annotated::Order(order) = object {
            self.orders.note_annotated(order, true);
        }
        let Some(span) = object.span() else { return };
        // One mark for each entry is enough. Every replica has this entry's children in memory.
        let marks = self.recent_children(&ChildScan::newest(span));
        if marks.first().is_none_or(|mark| mark.sequence.index != self.index) {
            self.add_child(span, &[]);
        }
    }

    /// Indexes the pairs that have a tag, and the others unless the object had them `before`. A wallet's pairs without tags share one
    /// entry.
    fn index_pairs(
        &mut self,
        Indexed { stored: StoredAnnotation { tenant, annotation }, tags, is_erasable }: &Indexed,
        kind: ObjectType,
        entry: IndexEntry,
        before: &Annotation,
    ) {
        if annotation.metadata().is_empty() {
            return;
        }
        let mut bytes = Vec::with_capacity(40);
        codec::put_cold(&entry, &mut bytes);
        let is_untagged = tags.is_empty() && *is_erasable && self.has(Feature::UntaggedMetadata);
        let tags = if is_untagged { &[PairTag::ANY] } else { tags.as_slice() };
        let mut tagged = annotation.personal_pairs().zip(tags).peekable();
        for (key, value) in annotation.metadata() {
            let parent = match tagged.next_if(|((personal, _), _)| *personal == key) {
                // The secret may have changed since.
                Some((_, tag)) => tag.index(*tenant, kind),
                None if is_untagged && Annotation::is_personal(key) => continue,
                None if before.get(key) == Some(value.as_str()) => continue,
                None => metadata_index(*tenant, kind, key, value),
            };
            let position = self.next_metadata_position(entry.object);
            self.put_child(parent, position, &bytes);
        }
    }
}
