//! The bytes of a line.
//!
//! A line stands in the middle of its order's body, whose level-2 bytes never change. So the line
//! encodes only its level-2 fields, and the body stores the others after its own level-2 fields.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::Line;

macro_rules! two_parts {
    ({ $($first:ident),+ $(,)? } upgrade { $($later:ident),+ $(,)? }) => {
        impl Encode for Line {
            fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
                $(self.$first.encode(encoder)?;)+
                Ok(())
            }
        }

        impl<C> Decode<C> for Line {
            fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
                Ok(Self {
                    $($first: Decode::decode(decoder)?,)+
                    $($later: Default::default(),)+
                    facts: Default::default(),
                    later: Default::default(),
                    unlisted_purchases: 0,
                })
            }
        }

        impl Line {
            pub(crate) fn encode_upgrade(&self, to: &mut impl Encoder) -> Result<(), EncodeError> {
                ($(&self.$later,)+).encode(to)
            }

            pub(crate) fn decode_upgrade(
                &mut self,
                from: &mut impl Decoder,
            ) -> Result<(), DecodeError> {
                $(self.$later = Decode::decode(from)?;)+
                Ok(())
            }
        }
    };
}

two_parts! {
    {
        options, today, bill_day, next_bill, cycle, limit, is_frozen, is_closed, autopay, holds,
        drawn_today, debts, bills, plans, last_plan, interest, penalty, cost, written_off,
    }
    upgrade {
        is_upgraded, has_earlier_debt, earlier_holds, last_earlier_plan, plan_details, rest,
        converted, servicing,
    }
}
