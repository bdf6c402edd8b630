//! What feature level 3 adds to a line.
//!
//! A line stands in the middle of its order's body, whose level-2 bytes never change. So the line
//! encodes nothing of this part, and the body stores it after its own level-2 fields.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::Line;
use super::billing::Rest;
use super::plan::{Details, Plan};
use super::servicing::Servicing;

/// The fields of level 3. They keep their default values at level 2.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Level3 {
    is_on: bool,
    /// Whether the line has had debt or holds without a break since level 2.
    pub(super) has_earlier_debt: bool,
    /// The open holds of level 2. A plan that captures one was quoted under those rules.
    pub(super) earlier_holds: BTreeSet<u128>,
    /// The number of the last plan of level 2.
    pub(super) last_earlier_plan: u32,
    /// By the number of each open plan.
    pub(super) plans: BTreeMap<u32, Details>,
    pub(super) rest: Rest,
    /// The plans that were made of earlier purchases. Any refund may be for one of those.
    pub(super) converted: Vec<u32>,
    pub(super) servicing: Servicing,
}

/// Holds the fields in a line, and takes no bytes there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Detached(pub(crate) Level3);

impl Line {
    /// Switches to the rules of level 3, for good.
    pub fn upgrade(&mut self) {
        if self.is_level_3() {
            return;
        }
        self.level_3.is_on = true;
        self.level_3.has_earlier_debt = !self.debts.is_empty() || !self.holds.is_empty();
        self.level_3.earlier_holds = self.holds.keys().copied().collect();
        self.level_3.last_earlier_plan = self.last_plan;
        let details = |(number, plan): (&u32, &Plan)| {
            (*number, Details { lent_days: plan.cost.principal_days, ..Details::default() })
        };
        self.level_3.plans = self.plans.iter().map(details).collect();
        // Level 2 has not kept this, and took every small bill for paid.
        self.level_3.rest.has_payment = self.current_bill().is_some();
    }

    /// Whether it follows the rules of level 3.
    #[must_use]
    pub const fn is_level_3(&self) -> bool {
        self.level_3.0.is_on
    }

    /// Whether it may still owe what was borrowed at level 2, which must never become dearer.
    #[must_use]
    pub const fn has_earlier_debt(&self) -> bool {
        self.level_3.0.has_earlier_debt
    }
}

impl Deref for Detached {
    type Target = Level3;

    fn deref(&self) -> &Level3 {
        &self.0
    }
}

impl DerefMut for Detached {
    fn deref_mut(&mut self) -> &mut Level3 {
        &mut self.0
    }
}

impl Encode for Detached {
    fn encode<E: Encoder>(&self, _: &mut E) -> Result<(), EncodeError> {
        Ok(())
    }
}

impl<C> Decode<C> for Detached {
    fn decode<D: Decoder<Context = C>>(_: &mut D) -> Result<Self, DecodeError> {
        Ok(Self::default())
    }
}

bincode::impl_borrow_decode!(Detached);
