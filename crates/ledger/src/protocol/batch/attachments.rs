//! Optional data that travels with a command, from feature level 2 on.
//!
//! Attachments wrap the command, so a request without them keeps its bytes, its size in memory and
//! its fingerprint. The wrapper is always the outermost layer: `Attached(Allow(command))`.
//!
//! Only the annotation, `protected`, the value date and a freeze's reference are part of the fingerprint. A retry may differ in every other attachment.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::error::DecodeError;
use bincode::{Decode, Encode};

use crate::feature::{Feature, LEVEL_FIRST};
use crate::model::annotation::Annotation;
use crate::model::credential::CredentialKind;
use crate::model::extended::extended;
use crate::model::id::AccountId;
use crate::model::key::{Operation, ScopedKey};
use crate::model::value_date::ValueDate;
use crate::protocol::archive::OriginalLookup;
use crate::protocol::audit::{Attribution, AuditRecord};
use crate::protocol::batch::{Command, Creation, Request, Signature};
use crate::protocol::risk::ReportedPayee;
use crate::{codec, hash};

/// The encoded number of [`Command::Attached`].
pub(super) const ATTACHED: [u8; 4] = 23_u32.to_le_bytes();

/// A gateway's MAC of a tenant's metadata pair. Its secret is on no node, and so in neither the archive nor a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PairTag(pub [u8; 16]);

impl PairTag {
    /// Stands for all of a wallet's pairs if the gateway has no secret. It reveals nothing, and readers must check each object.
    pub const ANY: Self = Self([0; 16]);
}

/// What a request may carry beside its command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attachments {
    pub annotation: Annotation,
    /// The name of the payroll or import that the request belongs to. It is stored as metadata.
    pub batch: Option<String>,
    /// Whether a new account is a protected wallet, in place of its tenant's default.
    pub protected: Option<bool>,
    /// The actor and reason of a privileged request.
    pub attribution: Option<Attribution>,
    /// The audit record of a write that the operator makes for a tenant, from feature level 3 on.
    pub operator_write: Option<Box<AuditRecord>>,
    /// The day on which the request's postings count, from feature level 3 on.
    pub value_date: Option<ValueDate>,
    /// The hash of a new account's owner, from feature level 3 on. The account's id already depends on the owner.
    ///
    /// On an action that names an owner: the MAC to store in its place. The action keeps the hash, so that a retry has the same
    /// fingerprint at every level. Gateways attach it at level 5 too, where it is ignored, so that no action crosses the raise without it.
    pub owner: Option<u128>,
    /// The restricted credential that sent the request, from feature level 4 on. It is all that a denial can carry.
    pub credential: Option<CredentialKind>,
    /// The envelope to create before the command pays it, from feature level 4 on.
    pub creation: Option<Box<Creation>>,
    /// A reversal's archived original, from feature level 4 on. Only a leader attaches it.
    pub original: Option<Box<OriginalLookup>>,
    /// The key, on the same shard, under which the same call pays from another source of funds. If that is in use, a new request gets
    /// `KEY_REUSED`. From feature level 5 on.
    pub other_key: Option<ScopedKey>,
    /// The first index at which a transaction's legs are not those of this request, because its split left out a share, or because it
    /// is a retry in another order. From feature level 5 on.
    pub renumbered_from: Option<u8>,
    /// A tag for each [personal pair](Annotation::personal_pairs) of the annotation, or of the creation's. From feature level 5 on.
    pub pair_tags: Option<Vec<PairTag>>,
    /// What the gateway has found of the call's device signature. From feature level 5 on.
    pub signature: Option<Signature>,
    /// The directory's version against which the gateway has checked a change of a table. From feature level 6 on.
    pub checked_version: Option<u64>,
    /// The [order](crate::FreezeOrder) that a freeze places, or an unfreeze lifts. From feature level 6 on.
    pub freeze_reference: Option<String>,
    /// The orders that the request pays or consents to whose payee has been reported. From feature level 6 on.
    pub reported_payees: Option<Vec<ReportedPayee>>,
}

extended!(codec Attachments { annotation, batch [protected + renumbered_from + pair_tags + signature + checked_version + freeze_reference + reported_payees]; attribution + operator_write + value_date + owner + credential + creation + original + other_key });

impl Attachments {
    fn of_denial(&self) -> Self {
        Self { credential: self.credential, ..Self::default() }
    }

    /// The feature level that a shard needs for them.
    ///
    /// A batch name or an attribution must not fail a request while the level is being raised.
    /// Gateways attach them only once the cluster is at level 2, and a shard that has not reached
    /// it yet ignores them. Likewise, they attach an operator's write or an owner only at level 3,
    /// a credential only at level 4, and a renumbering or tags only at level 5, when every node can read it.
    pub(crate) fn level(&self) -> u32 {
        if self.checked_version.is_some() {
            return Feature::CheckedTables.level();
        }
        if self.freeze_reference.is_some() {
            return Feature::FreezeOrders.level();
        }
        if self.reported_payees.is_some() {
            return Feature::RiskRules.level();
        }
        if self.signature.is_some() {
            return Feature::DeviceKeys.level();
        }
        if self.other_key.is_some() {
            return Feature::OtherScopes.level();
        }
        if self.creation.is_some() {
            return Feature::LocalEnvelopes.level();
        }
        if self.value_date.is_some() {
            return Feature::ValueDates.level();
        }
        let others = Self {
            batch: None,
            attribution: None,
            operator_write: None,
            owner: None,
            credential: None,
            renumbered_from: None,
            pair_tags: None,
            ..self.clone()
        };
        if others == Self::default() && *self != others {
            LEVEL_FIRST
        } else {
            Feature::Attachments.level()
        }
    }
}

/// A command with its attachments. [`Request::attach`] makes one.
#[derive(Clone, Debug, PartialEq, Eq, Encode)]
pub struct Attached {
    pub(super) subject: u128,
    pub(super) operation: Operation,
    pub(crate) attachments: Attachments,
    pub(crate) command: Command,
}

impl Attached {
    pub(super) const fn new(attachments: Attachments, command: Command) -> Self {
        Self { subject: command.subject(), operation: command.operation(), attachments, command }
    }

    /// The fingerprint of the bare command, combined with those attachments that count, if any is set.
    #[cold]
    pub(super) fn fingerprint(&self) -> u128 {
        let mut bytes = Vec::with_capacity(256);
        codec::put_hot(&self.command, &mut bytes);
        let plain = super::command_fingerprint(&self.command, &bytes);
        let Attachments { annotation, protected, value_date, freeze_reference, .. } =
            &self.attachments;
        if annotation.is_empty()
            && protected.is_none()
            && value_date.is_none()
            && freeze_reference.is_none()
        {
            return plain;
        }
        bytes.clear();
        codec::put_hot(&(ATTACHED, plain, annotation, protected), &mut bytes);
        if let Some(date) = value_date {
            codec::put_hot(date, &mut bytes);
        }
        if let Some(reference) = freeze_reference {
            codec::put_hot(reference, &mut bytes);
        }
        hash::fingerprint(&bytes)
    }
}

impl Command {
    #[must_use]
    pub const fn attachments(&self) -> Option<&Attachments> {
        if let Self::Attached(attached) = self { Some(&attached.attachments) } else { None }
    }

    pub(crate) fn operator_write(&self) -> Option<&AuditRecord> {
        self.attachments()?.operator_write.as_deref()
    }

    #[inline]
    #[must_use]
    pub fn value_date(&self) -> Option<ValueDate> {
        self.attachments()?.value_date
    }

    #[inline]
    #[must_use]
    pub fn freeze_reference(&self) -> Option<&str> {
        self.attachments()?.freeze_reference.as_deref()
    }

    /// The command without its attachments, but with its risk verdict.
    #[must_use]
    pub const fn detached(&self) -> &Self {
        if let Self::Attached(attached) = self { &attached.command } else { self }
    }

    /// [`Self::bare`], to be changed in place. Its subject and operation must stay the same.
    pub fn bare_mut(&mut self) -> &mut Self {
        if let Self::Attached(attached) = self {
            attached.command.bare_mut()
        } else if let Self::Allow(allowed) = self {
            &mut allowed.command
        } else {
            self
        }
    }

    /// Whether the risk engine has denied the request.
    #[must_use]
    pub const fn is_denial(&self) -> bool {
        matches!(self.detached(), Self::Deny { .. })
    }

    const fn is_between_shards(&self) -> bool {
        matches!(self, Self::Deliver { .. } | Self::Report { .. } | Self::Backfill { .. })
    }
}

impl Request {
    /// Changes the request's attachments. The command is wrapped only while at least one is set.
    /// A denial takes only a credential, and a message between shards takes nothing.
    pub fn attach(&mut self, change: impl FnOnce(&mut Attachments)) {
        let placeholder = Command::Close { account: AccountId::from_u128(0) };
        let command = std::mem::replace(&mut self.command, placeholder);
        let (mut attachments, command) = if let Command::Attached(attached) = command {
            (attached.attachments, attached.command)
        } else {
            (Attachments::default(), command)
        };
        change(&mut attachments);
        if command.is_denial() {
            attachments = attachments.of_denial();
        }
        self.command = if command.is_between_shards() || attachments == Attachments::default() {
            command
        } else {
            Command::Attached(Box::new(Attached::new(attachments, command)))
        };
    }
}

impl<C> Decode<C> for Attached {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (subject, operation, attachments) = Decode::decode(decoder)?;
        // Checked before decoding, so that input cannot choose the depth of the recursion.
        if decoder.reader().peek_read(4).is_none_or(|number| number == ATTACHED) {
            return Err(DecodeError::Other("nested attachments"));
        }
        let read = Self::new(attachments, Command::decode(decoder)?);
        let is_same = (read.subject, read.operation) == (subject, operation);
        let Self { attachments, command, .. } = &read;
        let is_marked =
            || attachments.credential.is_some() && *attachments == attachments.of_denial();
        if !is_same || command.is_between_shards() || (command.is_denial() && !is_marked()) {
            return Err(DecodeError::Other("attachments on the wrong command"));
        }
        Ok(read)
    }
}

bincode::impl_borrow_decode!(Attached);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::batch::{BatchError, Head, put_record};
    use crate::{Batch, Currency, Key, OrderId, TenantId, Time};

    const ORDER: OrderId = OrderId::from_u128(7);

    fn request(command: Command) -> Request {
        Request { key: Key::from_u128(1), tenant: TenantId(2), command }
    }

    fn act() -> Request {
        request(Command::Act { order: ORDER, action: vec![1] })
    }

    fn with_memo(mut request: Request, memo: &str) -> Request {
        request.attach(|it| it.annotation = Annotation::new(memo.into(), [].into()).unwrap());
        request
    }

    fn fingerprint(request: Request) -> u128 {
        let batch = Batch::new(Time(1), vec![request]).unwrap();
        assert_eq!(Batch::decode(&batch.encode().unwrap()).unwrap(), batch);
        batch.fingerprints[0]
    }

    #[test]
    fn only_the_annotation_is_in_the_fingerprint() {
        let rent = || with_memo(act(), "rent");
        assert_ne!(fingerprint(rent()), fingerprint(act()));
        assert_ne!(fingerprint(rent()), fingerprint(with_memo(act(), "tea")));
        assert_eq!(fingerprint(rent()), fingerprint(rent().allowed(true)));
        assert_eq!(fingerprint(rent()), fingerprint(rent().denied().unwrap()));
        for plain in [act(), rent()] {
            let mut line = plain.clone();
            line.attach(|it| it.batch = Some("may".into()));
            assert_eq!(fingerprint(line), fingerprint(plain));
        }
        let make = |seed| {
            let make = Command::Make { order: ORDER, currency: Currency::CNY, terms: vec![], seed };
            fingerprint(with_memo(request(make), "rent"))
        };
        assert_eq!(make([1; 32]), make([2; 32]));
    }

    #[test]
    fn the_wrapper_is_outermost_and_keeps_the_head() {
        let wrapped = with_memo(act().allowed(true), "rent");
        assert_eq!(wrapped, with_memo(act(), "rent").allowed(true));
        assert_eq!(wrapped.command.bare(), &act().command);
        let mut record = Vec::new();
        put_record(&wrapped, &mut record).unwrap();
        assert_eq!(Head::peek(&record[2..]).unwrap().subject, ORDER.to_u128());
        assert_eq!(record[22..26], ATTACHED);
        assert_eq!(with_memo(wrapped, ""), act().allowed(true));
    }

    #[test]
    fn a_malformed_wrapper_does_not_decode() {
        let wrap = |request: Request| Attached::new(Attachments::default(), request.command);
        for (attached, why) in [
            (wrap(with_memo(act(), "rent")), "nested"),
            (wrap(act().denied().unwrap()), "wrong command"),
            (Attached { subject: 8, ..wrap(act()) }, "wrong command"),
        ] {
            let mut bytes = Vec::new();
            codec::put_hot(&Command::Attached(Box::new(attached)), &mut bytes);
            assert!(codec::get_hot::<Command>(&bytes).unwrap_err().to_string().contains(why));
        }
    }

    #[test]
    fn a_record_without_attachments_keeps_the_released_limit() {
        let long = request(Command::Act { order: ORDER, action: vec![1; 4_096] });
        assert_eq!(put_record(&long, &mut Vec::new()), Err(BatchError::TooLarge));
    }
}
