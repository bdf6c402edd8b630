//! Turns the steps of a history into calls, and notes what each party has done.

mod borrower;
mod diary;
mod game;
mod lender;
mod services;
mod wallets;

pub(crate) use diary::{Act, Diary, Figure};
pub(crate) use game::Game;
