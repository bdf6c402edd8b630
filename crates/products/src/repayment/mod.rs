//! Credit-card repayment 信用卡还款: what it costs, which part of it is free, and how it ends. Withdrawals 提现 and top-ups 充值 go the same
//! way.

mod cost;
mod course;
mod order;
mod refunds;
mod settlement;
mod suspense;

pub use cost::{
    Cost, Funding, ORDER_MAX_OTHER, ORDER_MAX_OWN, Tariff, Tariffs, WITHDRAWAL, wechat,
};
pub use course::{Bank, Course, Move, State};
pub use order::{
    Action, BankCard, Body, CARD_BYTES_MAX, Ended, Errand, Kind, LATE_MS, PAY_MS, Terms,
    WINDOW_MS_MAX, errand, is_ignored, late,
};
pub(crate) use order::{awaits, decide};
pub(crate) use refunds::watches;
pub(crate) use settlement::is_settled_as;
pub use settlement::{SETTLE_DAYS_MAX, settlement};
pub(crate) use suspense::payee;
pub use suspense::{clearing, correction};
