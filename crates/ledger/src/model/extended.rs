//! Adds an optional field to a stored struct without changing the bytes or the digest of values
//! that lack it.
//!
//! The struct's last released field must be an `Option`. The second bit of its tag byte marks that
//! the added field follows. The next bits mark up to three more fields.

/// Implements `Encode`, `Decode` and `Hash` for `Name { released fields; last option + added option }`.
/// With `codec` in front it leaves out `Hash`, and one more released field may follow.
macro_rules! extended {
    (codec $name:ident { $($field:ident),+; $last:ident + $added:ident $(+ $more:ident $(+ $fourth:ident $(+ $fifth:ident)?)?)? $(; $tail:ident)? }) => {
        impl bincode::Encode for $name {
            fn encode<E: bincode::enc::Encoder>(
                &self,
                encoder: &mut E,
            ) -> Result<(), bincode::error::EncodeError> {
                $(bincode::Encode::encode(&self.$field, encoder)?;)+
                let tag = u8::from(self.$last.is_some()) | u8::from(self.$added.is_some()) << 1
                    $(| u8::from(self.$more.is_some()) << 2 $(| u8::from(self.$fourth.is_some()) << 3
                    $(| u8::from(self.$fifth.is_some()) << 4)?)?)?;
                bincode::Encode::encode(&tag, encoder)?;
                if let Some(last) = &self.$last {
                    bincode::Encode::encode(last, encoder)?;
                }
                if let Some(added) = &self.$added {
                    bincode::Encode::encode(added, encoder)?;
                }
                $(bincode::Encode::encode(&self.$tail, encoder)?;)?
                $(if let Some(more) = &self.$more {
                    bincode::Encode::encode(more, encoder)?;
                }
                $(if let Some(fourth) = &self.$fourth {
                    bincode::Encode::encode(fourth, encoder)?;
                }
                $(if let Some(fifth) = &self.$fifth {
                    bincode::Encode::encode(fifth, encoder)?;
                })?)?)?
                Ok(())
            }
        }

        impl<C> bincode::Decode<C> for $name {
            fn decode<D: bincode::de::Decoder<Context = C>>(
                decoder: &mut D,
            ) -> Result<Self, bincode::error::DecodeError> {
                $(let $field = bincode::Decode::decode(decoder)?;)+
                let tag: u8 = bincode::Decode::decode(decoder)?;
                if tag >> [stringify!($last), stringify!($added) $(, stringify!($more) $(, stringify!($fourth) $(, stringify!($fifth))?)?)?].len() != 0 {
                    return Err(bincode::error::DecodeError::Other("unknown optional field"));
                }
                let $last = (tag & 0b01 != 0).then(|| bincode::Decode::decode(decoder)).transpose()?;
                let $added = (tag & 0b10 != 0).then(|| bincode::Decode::decode(decoder)).transpose()?;
                $(let $tail = bincode::Decode::decode(decoder)?;)?
                $(let $more = (tag & 0b100 != 0).then(|| bincode::Decode::decode(decoder)).transpose()?;
                $(let $fourth = (tag & 0b1000 != 0).then(|| bincode::Decode::decode(decoder)).transpose()?;
                $(let $fifth = (tag & 0b1_0000 != 0).then(|| bincode::Decode::decode(decoder)).transpose()?;)?)?)?
                Ok(Self { $($field,)+ $last, $added $(, $tail)? $(, $more $(, $fourth $(, $fifth)?)?)? })
            }
        }

        bincode::impl_borrow_decode!($name);
    };
    ($name:ident { $($field:ident),+; $last:ident + $added:ident $(+ $more:ident $(+ $fourth:ident $(+ $fifth:ident)?)?)? }) => {
        $crate::model::extended::extended!(codec $name { $($field),+; $last + $added $(+ $more $(+ $fourth $(+ $fifth)?)?)? });

        impl std::hash::Hash for $name {
            #[inline]
            fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
                $(std::hash::Hash::hash(&self.$field, state);)+
                std::hash::Hash::hash(&self.$last, state);
                if let Some(added) = &self.$added {
                    std::hash::Hash::hash(added, state);
                }
                $(if let Some(more) = &self.$more {
                    std::hash::Hash::hash(more, state);
                }
                $(if let Some(fourth) = &self.$fourth {
                    std::hash::Hash::hash(fourth, state);
                }
                $(if let Some(fifth) = &self.$fifth {
                    std::hash::Hash::hash(fifth, state);
                })?)?)?
            }
        }
    };
}

pub(crate) use extended;
