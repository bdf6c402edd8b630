//! Keeps a list of a time range from missing the rows that commit late.
//!
//! Shards commit independently, so one could show a row while another has yet to commit an earlier one. A caller that then asks
//! `since` that row would never see the other. Log time never runs backwards, so the page ends at a time that every shard's log has
//! reached. That time is the latest of them, so that callers read their own writes, and idle shards are brought up to it.

use std::time::Duration;

use futures::future::try_join_all;
use ledger::{Feature, Time};
use runtime::Instant;
use tonic::Status;
use wire::lists::Pager;
use wire::proto::cluster::ClockQuestion;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::{Failure, status};

use super::{Ask, Reads, read};

/// Half of a leader's tick.
const POLL_EVERY: Duration = Duration::from_millis(10);

impl Reads {
    /// Ends a pager's time range, if it has one, so that it can gain no row before the newest that it shows.
    pub(crate) async fn settle(
        &self,
        mut pager: Pager,
        deadline: Instant,
    ) -> Result<Pager, Status> {
        let range = pager.open_range().filter(|_| self.knows(Feature::SettledLists));
        let Some((shards, until)) = range else { return Ok(pager) };
        let times = shards.clone().map(|shard| self.times(shard, Time(0), deadline));
        let times = try_join_all(times).await?;
        // A range that has ended is final, even if nothing was logged since.
        let reached =
            |&(logged, now): &(Time, Time)| until.map_or(logged, |it| it.min(logged.max(now)));
        let end = times.iter().map(reached).max().unwrap_or_default();
        let behind = shards.zip(times).filter(|(_, (logged, _))| *logged < end);
        let waits: Vec<_> = behind.map(|(shard, _)| self.reach(shard, end, deadline)).collect();
        try_join_all(waits).await?;
        pager.end_at(end);
        Ok(pager)
    }

    async fn reach(&self, shard: u16, time: Time, deadline: Instant) -> Result<(), Status> {
        while self.times(shard, time, deadline).await?.0 < time {
            if deadline.saturating_duration_since(Instant::now()) <= POLL_EVERY {
                let cause = format!("the log time of shard {shard} is behind; check the clocks");
                return Err(status::failure_because(Failure::DeadlinePassed, &cause));
            }
            runtime::sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    /// A shard's log time and its leader's clock. The leader will log its time if that is needed to reach `wanted`.
    async fn times(
        &self,
        shard: u16,
        wanted: Time,
        deadline: Instant,
    ) -> Result<(Time, Time), Status> {
        let question = Question::Clock(ClockQuestion { advance_to_ms: 0, stamp_ms: wanted.0 });
        let link = self.group_link(shard);
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::Clock(clock)) = reply.answer else { return read(None) };
        Ok((Time(reply.time_ms), Time(clock.now_ms)))
    }
}
