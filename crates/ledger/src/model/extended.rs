//! Adds an optional field to a stored struct without changing the bytes or the digest of values
//! that lack it.
//!
//! The struct's last released field must be an `Option`. The second bit of its tag byte marks that
//! the added field follows. The next bits mark up to six more fields.

/// Implements `Encode`, `Decode` and `Hash` for `Name { released fields; last option + added option }`.
/// With `codec` in front it leaves out `Hash`, and one more released field may follow. Once the last
/// option's tag is full, the released option before it takes more: `fields [option + added]; last + …`.
macro_rules! extended {
    (@put_tag $encoder:ident, $($option:expr),+) => {
        let bits = [$($option.is_some()),+];
        let tag = bits.iter().rfold(0_u8, |tag, bit| tag << 1 | u8::from(*bit));
        bincode::Encode::encode(&tag, $encoder)?;
    };
    (@put $encoder:ident, $($option:expr),*) => {
        $(if let Some(value) = &$option {
            bincode::Encode::encode(value, $encoder)?;
        })*
    };
    (@get_tag $decoder:ident, $has_next:ident, $($option:ident),+) => {
        let mut tag: u8 = bincode::Decode::decode($decoder)?;
        if u16::from(tag) >> [$(stringify!($option)),+].len() != 0 {
            return Err(bincode::error::DecodeError::Other("unknown optional field"));
        }
        let mut $has_next = || {
            let is_set = tag & 1 != 0;
            tag >>= 1;
            is_set
        };
    };
    (@get $decoder:ident, $has_next:ident, $($option:ident),*) => {
        $(let $option = $has_next().then(|| bincode::Decode::decode($decoder)).transpose()?;)*
    };
    (codec $name:ident {
        $($field:ident),+ $([$earlier:ident $(+ $beside:ident)+])?;
        $last:ident + $added:ident $(+ $more:ident)* $(; $tail:ident)?
    }) => {
        impl bincode::Encode for $name {
            fn encode<E: bincode::enc::Encoder>(
                &self,
                encoder: &mut E,
            ) -> Result<(), bincode::error::EncodeError> {
                $(bincode::Encode::encode(&self.$field, encoder)?;)+
                $(
                    extended!(@put_tag encoder, self.$earlier $(, self.$beside)+);
                    extended!(@put encoder, self.$earlier $(, self.$beside)+);
                )?
                extended!(@put_tag encoder, self.$last, self.$added $(, self.$more)*);
                extended!(@put encoder, self.$last, self.$added);
                $(bincode::Encode::encode(&self.$tail, encoder)?;)?
                extended!(@put encoder, $(self.$more),*);
                Ok(())
            }
        }

        impl<C> bincode::Decode<C> for $name {
            fn decode<D: bincode::de::Decoder<Context = C>>(
                decoder: &mut D,
            ) -> Result<Self, bincode::error::DecodeError> {
                $(let $field = bincode::Decode::decode(decoder)?;)+
                $(
                    extended!(@get_tag decoder, has_next, $earlier $(, $beside)+);
                    extended!(@get decoder, has_next, $earlier $(, $beside)+);
                )?
                extended!(@get_tag decoder, has_next, $last, $added $(, $more)*);
                extended!(@get decoder, has_next, $last, $added);
                $(let $tail = bincode::Decode::decode(decoder)?;)?
                extended!(@get decoder, has_next, $($more),*);
                Ok(Self {
                    $($field,)+ $($earlier, $($beside,)+)? $last, $added $(, $tail)? $(, $more)*
                })
            }
        }

        bincode::impl_borrow_decode!($name);
    };
    ($name:ident { $($field:ident),+; $last:ident + $added:ident $(+ $more:ident)* }) => {
        $crate::model::extended::extended!(codec $name { $($field),+; $last + $added $(+ $more)* });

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
                })*
            }
        }
    };
}

pub(crate) use extended;
