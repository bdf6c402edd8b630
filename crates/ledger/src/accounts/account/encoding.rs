//! An account's encoding and digest. The flags share the byte of `closed`, so an account without
//! protection or a payment meter is encoded as at feature level 1.

use std::hash::{Hash, Hasher};

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::Account;
use crate::accounts::payment_meter::MeterReading;

const CLOSED: u8 = 0b01;
const PROTECTED: u8 = 0b10;
/// The reading of the payment meter follows.
const METERED: u8 = 0b100;

impl Account {
    #[inline]
    pub(crate) const fn flags(&self) -> u8 {
        (if self.closed { CLOSED } else { 0 }) | (if self.protected { PROTECTED } else { 0 })
    }

    /// `closed` and `protected`, or `None` if another bit is set.
    pub(crate) fn read_flags(flags: u8) -> Option<(bool, bool)> {
        (flags <= CLOSED | PROTECTED).then_some((flags & CLOSED != 0, flags & PROTECTED != 0))
    }

    const fn stored_flags(&self) -> u8 {
        self.flags() | if self.payments.is_some() { METERED } else { 0 }
    }

    #[inline]
    fn fields(&self) -> impl Encode {
        let Self { id, posted, held, version, opened_at, tenant, holds, .. } = self;
        let rest = (&self.currency, &self.kind, &self.freezes, self.stored_flags());
        (id, posted, held, version, opened_at, tenant, holds, rest)
    }
}

impl Hash for Account {
    /// Field by field, because the compiler does not inline a large tuple's `Hash`.
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
        self.posted.hash(state);
        self.held.hash(state);
        self.version.hash(state);
        self.opened_at.hash(state);
        self.tenant.hash(state);
        self.holds.hash(state);
        self.currency.hash(state);
        self.kind.hash(state);
        self.freezes.hash(state);
        self.stored_flags().hash(state);
        if let Some(payments) = self.payments {
            payments.count().hash(state);
        }
    }
}

impl Encode for Account {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.fields().encode(encoder)?;
        self.payments.map_or(Ok(()), |payments| payments.count().encode(encoder))
    }
}

impl<C> Decode<C> for Account {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (id, posted, held, version, opened_at, tenant, holds) = Decode::decode(decoder)?;
        let (currency, kind, freezes, flags): (_, _, _, u8) = Decode::decode(decoder)?;
        let payments = (flags & METERED != 0).then(|| u16::decode(decoder)).transpose()?;
        let payments = payments.map(MeterReading::new);
        let (closed, protected) =
            Self::read_flags(flags & !METERED).ok_or(DecodeError::Other("unknown account flag"))?;
        let empty = Self::new(id, tenant, currency, kind, opened_at);
        Ok(Self { posted, held, version, holds, freezes, closed, protected, payments, ..empty })
    }
}

bincode::impl_borrow_decode!(Account);
