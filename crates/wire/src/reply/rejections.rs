//! Encodes a rejection as a number and up to two operands, for replies and for error metadata.

use ledger::{
    Blockers, LegCause, Limit, Refusal, Rejection, ServiceOrderState, ServiceStage, Time,
    TransactionState, ValueDate,
};
use strum::IntoEnumIterator as _;

/// A field of a rejection, which a reply carries as one 64-bit word.
trait Operand: Sized {
    fn to_word(&self) -> u64;
    fn from_word(word: u64) -> Self;

    /// The operand's text in error metadata.
    fn to_text(&self) -> String {
        self.to_word().to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        text.parse().ok().map(Self::from_word)
    }
}

impl Operand for u64 {
    fn to_word(&self) -> u64 {
        *self
    }

    fn from_word(word: u64) -> Self {
        word
    }
}

impl Operand for Time {
    fn to_word(&self) -> u64 {
        self.0
    }

    fn from_word(word: u64) -> Self {
        Self(word)
    }
}

/// The first valid date is encoded as 0, because every operand must accept the word 0.
impl Operand for ValueDate {
    fn to_word(&self) -> u64 {
        self.days().saturating_sub(1).into()
    }

    fn from_word(word: u64) -> Self {
        Self::from_days(word.saturating_add(1))
    }

    fn to_text(&self) -> String {
        self.to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

impl Operand for Refusal {
    fn to_word(&self) -> u64 {
        *self as u64
    }

    fn from_word(word: u64) -> Self {
        // An unknown number decodes to a placeholder. `from_words` detects that by encoding it
        // again.
        Self::iter().find(|refusal| refusal.to_word() == word).unwrap_or(Self::AccountNotFound)
    }
}

/// Implements [`Operand`] for enums: the word is the variant's index, and the text is the name.
macro_rules! named_operands {
    ($($name:ident),*) => {$(
        impl Operand for $name {
            fn to_word(&self) -> u64 {
                Self::iter().zip(0..).find(|(one, _)| one == self).map_or(0, |(_, word)| word)
            }

            fn from_word(word: u64) -> Self {
                let first = Self::iter().next().expect("it has variants");
                Self::iter().find(|one| one.to_word() == word).unwrap_or(first)
            }

            fn to_text(&self) -> String {
                self.name().to_owned()
            }

            fn from_text(text: &str) -> Option<Self> {
                Self::iter().find(|one| one.name() == text)
            }
        }
    )*};
}

named_operands!(Limit, ServiceOrderState, ServiceStage, TransactionState);

/// The text is the cause's error code. Its side has a separate metadata key.
impl Operand for LegCause {
    fn to_word(&self) -> u64 {
        u64::from(self.number) << 1 | u64::from(self.is_credit)
    }

    fn from_word(word: u64) -> Self {
        Self { number: u16::try_from(word >> 1).unwrap_or(0), is_credit: word & 1 == 1 }
    }

    fn to_text(&self) -> String {
        self.code().to_owned()
    }

    fn from_text(text: &str) -> Option<Self> {
        let (number, _) = Rejection::CODES.iter().find(|(_, code)| *code == text)?;
        Some(Self { number: *number, is_credit: false })
    }
}

/// The text is the blockers' names, separated by commas.
impl Operand for Blockers {
    fn to_word(&self) -> u64 {
        self.bits().into()
    }

    fn from_word(word: u64) -> Self {
        // Unknown bits are dropped. `from_words` detects that by encoding the result again.
        let all = Self::each().map(|(one, _)| one);
        all.filter(|one| word & one.to_word() != 0).fold(Self::default(), Self::union)
    }

    fn to_text(&self) -> String {
        self.names().collect::<Vec<_>>().join(",")
    }

    fn from_text(text: &str) -> Option<Self> {
        let mut names = text.split(',').filter(|name| !name.is_empty());
        names.try_fold(Self::default(), |all, name| {
            Self::each().find(|(_, known)| *known == name).map(|(one, _)| all.union(one))
        })
    }
}

/// Generates both the encoder and the decoder from the ledger's list of rejections, so that they
/// cannot disagree. The wildcards match nothing, but the enum is not exhaustive.
macro_rules! numbered {
    ($($_public:tt $number:literal $name:ident $({ $x:ident $(, $y:ident)? })?;)*) => {
        /// Every number in use.
        pub(crate) const NUMBERS: &[u16] = &[$($number),*];

        /// Encodes a rejection as (number, first operand, second operand). Missing operands are 0.
        #[expect(unused_mut, unused_assignments, reason = "most rejections have no operands")]
        pub(crate) fn to_words(rejection: &Rejection) -> (u16, u64, u64) {
            match rejection {
                $(Rejection::$name $({ $x $(, $y)? })? => {
                    let (mut first, mut second) = (0, 0);
                    $(first = $x.to_word(); $(second = $y.to_word();)?)?
                    ($number, first, second)
                })*
                other => (other.number(), 0, 0),
            }
        }

        /// A rejection's operands by name, as text.
        pub(crate) fn operands(
            rejection: &Rejection,
        ) -> impl Iterator<Item = (&'static str, String)> {
            let mut said = [None, None];
            match rejection {
                $(Rejection::$name $({ $x $(, $y)? })? => {
                    $(said = [
                        Some((stringify!($x), $x.to_text())),
                        None$(.or(Some((stringify!($y), $y.to_text()))))?,
                    ];)?
                })*
                _ => {}
            }
            let side = if let Rejection::LegRejected { cause, .. } = rejection {
                Some(("side", cause.side().to_owned()))
            } else {
                None
            };
            said.into_iter().flatten().chain(side)
        }

        /// A rejection of the same kind, with operands that are looked up by name. `None` if one is
        /// missing or invalid.
        pub(crate) fn with_texts<'a>(
            rejection: &Rejection,
            said: impl Fn(&str) -> Option<&'a str>,
        ) -> Option<Rejection> {
            Some(match rejection {
                $(Rejection::$name $({ $x: _ $(, $y: _)? })? => Rejection::$name $({
                    $x: Operand::from_text(said(stringify!($x))?)?
                    $(, $y: Operand::from_text(said(stringify!($y))?)?)?
                })?,)*
                _ => return None,
            })
        }

        /// The inverse of `to_words`. `None` if this release does not know the number, or the
        /// operands do not fit that rejection.
        pub(crate) fn from_words(number: u16, first: u64, second: u64) -> Option<Rejection> {
            let rejection = match number {
                $($number => Rejection::$name $({
                    $x: Operand::from_word(first) $(, $y: Operand::from_word(second))?
                })?,)*
                _ => return None,
            };
            (to_words(&rejection) == (number, first, second)).then_some(rejection)
        }
    };
}

ledger::with_rejections!(numbered);
