//! Payments between shards, without locks or two-phase commit.
//!
//! 1. The payer's shard debits the payer, credits what it owes the peer, and appends a numbered message to one of its
//!    `channels` (`dispatch`). The request is now `waiting`.
//! 2. The payee's shard applies the message through its own log. It credits the payee or refuses, and answers (`deliver`).
//! 3. The answer gives the request its outcome. Refused money returns to the payer.
//!
//! Channels are replicated state, and a shard applies only the next number. The transport may therefore lose, repeat or
//! reorder messages, and each still takes effect once.
//!
//! The shards of one group take a joint step (`apply::joint_step`), in which most payments are `direct` and wait for no message.

pub(crate) mod bucket_freezes;
pub(crate) mod channels;
pub(crate) mod deliver;
mod direct;
pub(crate) mod dispatch;
mod outbox;
mod waiting;
