//! Lanes: who waits in a queue, by priority and by tenant.

use strum::{IntoStaticStr, VariantArray};

/// The fixed order in which waiting work is served, most urgent first.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr,
)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Priority {
    /// Whatever finishes money that is already moving, and controls such as freezes.
    Finishing,
    /// Payments to merchants, and repayments.
    Merchant,
    /// Other single payments, and claims that may pay.
    #[default]
    Payment,
    /// Sends of envelopes, and batches.
    Bulk,
    /// Views, and claims of envelopes that have ended.
    View,
}

impl Priority {
    pub const COUNT: usize = Self::VARIANTS.len();
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.as_array().expect("one of each");

    /// Its name in metrics and in the cluster's status.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }

    /// Its number in a frame. 0 is left for a gateway that sends none.
    #[must_use]
    pub const fn number(self) -> u32 {
        (self as u32).saturating_add(1)
    }

    #[must_use]
    pub fn from_number(number: u32) -> Self {
        Self::ALL.into_iter().find(|it| it.number() == number).unwrap_or_default()
    }

    /// Whether it is never refused for the sake of others.
    #[must_use]
    pub const fn is_urgent(self) -> bool {
        matches!(self, Self::Finishing | Self::Merchant)
    }

    /// Its entry in a table that has one for each priority.
    #[must_use]
    pub fn of<T>(self, table: &[T; Self::COUNT]) -> &T {
        table.get(self as usize).expect("the table has every priority")
    }

    #[must_use]
    pub fn of_mut<T>(self, table: &mut [T; Self::COUNT]) -> &mut T {
        table.get_mut(self as usize).expect("the table has every priority")
    }

    /// What a request counts as in a [`crate::FairQueue`]. A priority gets 16 times the share of the next: enough to pass it as if
    /// it were not there, without stopping it.
    pub(crate) const fn cost(self) -> u64 {
        16_u64.pow(self as u32)
    }
}

/// The work of one tenant at one priority. It is served in its order of arrival.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lane {
    pub priority: Priority,
    /// `None` for work of several tenants, or of the cluster itself.
    pub tenant: Option<u32>,
}

impl Lane {
    /// The cluster's own work: messages between groups, and the answers of banks.
    pub const INTERNAL: Self = Self { priority: Priority::Finishing, tenant: None };

    #[must_use]
    pub const fn new(priority: Priority, tenant: u32) -> Self {
        Self { priority, tenant: Some(tenant) }
    }

    /// The lane of work that has parts of both.
    #[must_use]
    pub fn joined(self, other: Self) -> Self {
        let tenant = self.tenant.filter(|_| self.tenant == other.tenant);
        Self { priority: self.priority.min(other.priority), tenant }
    }
}
