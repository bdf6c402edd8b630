//! Credit-card repayment 信用卡还款: its fee, its free quota and its life cycle. Withdrawals 提现, top-ups
//! 充值 and card payments use the same kind of order.

mod course;
mod credit;
mod level;
mod liens;
mod note;
mod order;
mod orphans;
mod privileged;
mod recovery;
mod refunds;
mod returns;
mod settlement;
mod stored;
mod suspense;
mod under_way;
mod unnoted;

pub use course::{Bank, Course, Move};
pub use note::{Note, Origin};
pub(crate) use order::Repayments;
pub use order::{
    Action, BankCall, BankCard, Body, CARD_BYTES_MAX, Ended, LATE_MS, PAY_MS, Terms, WINDOW_MS_MAX,
    bank_call, is_debited, is_ignored, late,
};
pub use orphans::Awaited;
pub(crate) use recovery::is_approved_by_bank;
pub use recovery::{Lost, Shortfall};
pub use settlement::{SETTLE_DAYS_MAX, settlement};
pub(crate) use suspense::pay_through;
pub use suspense::{clearing, correction, uncollected};
pub(crate) use under_way::is_under_way;
pub use unnoted::{DOUBT_MS, Unnoted};
pub(crate) use unnoted::{Repeat, check_repeat, doubted_debits, wake_waiting};

pub use crate::event::repayment::{Kind, State};
pub use crate::model::ids::clearing_id;
pub use crate::tables::tariff::{
    Cost, Funding, ORDER_MAX_OTHER, ORDER_MAX_OWN, Tariff, Tariffs, WITHDRAWAL, wechat,
};
