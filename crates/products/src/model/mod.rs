//! The values that several products share.

pub(crate) mod birth_date;
pub(crate) mod calendar;
pub(crate) mod card;
pub(crate) mod charge;
pub(crate) mod closure;
pub(crate) mod external;
pub(crate) mod ids;
pub(crate) mod pause;
pub(crate) mod rate;
pub(crate) mod refused;
pub(crate) mod restore;
pub(crate) mod trade_no;
pub(crate) mod used;
