//! A customer's verified identity 实名, which sets the limits on payments from the balance.

use bincode::{Decode, Encode};

/// The highest class of a payment account, which run from I to III (PBoC, 〔2015〕43号).
pub const CLASS_MAX: u8 = 3;

/// The identity checks that a customer has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Identity {
    /// The account's class, 1 to [`CLASS_MAX`].
    pub class: u8,
    /// Whether the name was checked against an identity register.
    pub is_name_checked: bool,
    /// Whether the face was checked.
    pub is_face_checked: bool,
}

impl Identity {
    /// An unverified customer.
    pub const UNKNOWN: Self = Self { class: 1, is_name_checked: false, is_face_checked: false };

    /// Whether the checks justify the class: class 2 needs the name, and class 3 also the face.
    #[must_use]
    pub const fn is_sound(self) -> bool {
        match self.class {
            1 => true,
            2 => self.is_name_checked,
            CLASS_MAX => self.is_name_checked && self.is_face_checked,
            _ => false,
        }
    }
}
