//! The bytes of a credit line's order.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use ledger::Time;

use super::autopay::AutopayState;
use super::person::Personal;
use super::repeats::RecentCorrections;
use super::{Body, Earned};
use crate::stored::{Version2, decode_numbered, encode_numbered, has_more};

/// The level-2 fields, and then those of level 3 and the numbered ones if the line has been upgraded.
impl Encode for Body {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (Version2, self.account, &self.product, self.opened_at).encode(encoder)?;
        (&self.decision, self.approved, self.autopay_card, &self.line).encode(encoder)?;
        (self.ceiling, &self.pending, &self.plan_payees, &self.unscored).encode(encoder)?;
        (self.has_paid, self.used_on).encode(encoder)?;
        if self.line.is_upgraded {
            self.line.encode_upgrade(encoder)?;
            (&self.personal, self.earned).encode(encoder)?;
            encode_numbered(1, &self.line.facts, encoder)?;
            encode_numbered(2, &self.counted, encoder)?;
            encode_numbered(4, &self.autopay, encoder)?;
            encode_numbered(5, &self.accepted_cost, encoder)?;
            encode_numbered(6, &self.line.later, encoder)?;
            encode_numbered(7, &self.reviewed_at, encoder)?;
            encode_numbered(8, &self.has_restored_debt, encoder)?;
            encode_numbered(9, &self.corrections, encoder)?;
            encode_numbered(10, &self.line.unlisted_purchases, encoder)?;
            encode_numbered(11, &self.lost, encoder)?;
            encode_numbered(12, &self.recovered_at, encoder)?;
            encode_numbered(13, &self.prepaid, encoder)?;
        }
        Ok(())
    }
}

impl<C> Decode<C> for Body {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        Version2::decode(decoder)?;
        let mut body = Self {
            account: Decode::decode(decoder)?,
            product: Decode::decode(decoder)?,
            opened_at: Decode::decode(decoder)?,
            decision: Decode::decode(decoder)?,
            approved: Decode::decode(decoder)?,
            autopay_card: Decode::decode(decoder)?,
            autopay: AutopayState::default(),
            line: Decode::decode(decoder)?,
            ceiling: Decode::decode(decoder)?,
            pending: Decode::decode(decoder)?,
            plan_payees: Decode::decode(decoder)?,
            unscored: Decode::decode(decoder)?,
            has_paid: Decode::decode(decoder)?,
            used_on: Decode::decode(decoder)?,
            personal: Personal::default(),
            earned: Earned::default(),
            counted: 0,
            accepted_cost: None,
            reviewed_at: Time(0),
            has_restored_debt: false,
            corrections: RecentCorrections::default(),
            lost: Vec::new(),
            recovered_at: Time(0),
            prepaid: 0,
        };
        if has_more(decoder) {
            body.line.decode_upgrade(decoder)?;
            (body.personal, body.earned) = Decode::decode(decoder)?;
            body.line.facts = decode_numbered(1, decoder)?;
            body.counted = decode_numbered(2, decoder)?;
            body.autopay = decode_numbered(4, decoder)?;
            body.accepted_cost = decode_numbered(5, decoder)?;
            body.line.later = decode_numbered(6, decoder)?;
            body.reviewed_at = decode_numbered(7, decoder)?;
            body.has_restored_debt = decode_numbered(8, decoder)?;
            body.corrections = decode_numbered(9, decoder)?;
            body.line.unlisted_purchases = decode_numbered(10, decoder)?;
            body.lost = decode_numbered(11, decoder)?;
            body.recovered_at = decode_numbered(12, decoder)?;
            body.prepaid = decode_numbered(13, decoder)?;
        }
        Ok(body)
    }
}

bincode::impl_borrow_decode!(Body);
