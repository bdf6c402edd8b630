//! Appends events to a stream without gaps.
//!
//! Each message carries the feed's cursor, so the stream's last message says exactly where to resume. Messages are pipelined,
//! and each names the sequence and id that it must follow: if one is lost, NATS refuses those behind it, and no gap opens.
//! The checkpoint takes over when retention has removed the last message.
//!
//! A replicated stream of NATS 2.10 also remembers the ids of the messages that it refused. For its whole duplicate window, it then
//! acknowledges each as a duplicate of sequence 0. Such events are sent again under other ids. If one is being stored after all,
//! the expected sequence refuses its copy.

use std::time::Duration;

use app::exit::Failure;
use app::output::Screen;
use async_nats::jetstream::Context;
use async_nats::jetstream::message::PublishMessage;
use async_nats::jetstream::stream::{Config, RawMessageErrorKind, Stream};
use client::Client;
use client::feed::FeedItem;
use futures::{StreamExt, TryStreamExt};
use ledger::Annotation;
use tokio::time::{MissedTickBehavior, interval};
use wire::lists::FeedPart;
use wire::proto::v1;

use super::Args;
use super::checkpoint::Checkpoint;
use super::interruption::Interruption;

/// Messages that await their acknowledgement.
const IN_FLIGHT_MAX: usize = 500;

/// How often an idle feed checks whether its stream has changed.
const CHECK_EVERY: Duration = Duration::from_secs(2);

const CURSOR_HEADER: &str = "Paycore-Cursor";

pub(super) struct Publisher<'a> {
    args: &'a Args,
    jetstream: Context,
    stream: Stream,
    checkpoint: Checkpoint,
    /// The stream's last sequence.
    last: u64,
    /// Whether NATS has acknowledged a message, or the stream has passed a check.
    pub(super) has_worked: bool,
}

impl<'a> Publisher<'a> {
    /// Creates the stream if it is missing.
    pub(super) async fn open(args: &'a Args, jetstream: Context) -> Result<Self, Interruption> {
        let subjects = vec![format!("{}.>", args.subject)];
        let config = Config { name: args.stream.clone(), subjects, ..Default::default() };
        let stream = jetstream.get_or_create_stream(config).await;
        let stream = stream.map_err(|why| Interruption::of_open(&args.stream, &why))?;
        let info = stream.cached_info();
        if info.config.no_ack {
            let why = format!("the NATS stream {} has no_ack set; turn it off", args.stream);
            return Err(Failure::config(why).into());
        }
        let checkpoint = Checkpoint::open(jetstream.clone(), info).await?;
        let last = info.state.last_sequence;
        Ok(Self { args, jetstream, stream, checkpoint, last, has_worked: false })
    }

    /// Publishes from where the stream ends, until something fails.
    pub(super) async fn run(
        &mut self,
        client: &Client,
        screen: &Screen,
    ) -> Result<(), Interruption> {
        let cursor = self.cursor().await?;
        if cursor.is_none() && self.last > 0 {
            screen.warn(format_args!(
                "the stream has neither its last message nor a checkpoint; starting over, so events may repeat"
            ));
        }
        let cursor = self.starting_cursor(cursor)?;
        let mut feed = client.feed(self.args.selection.request(cursor));
        let part = self.args.part();
        let of_feed = |error| Interruption::of_feed(error, part);
        // The first item has no event.
        if let Some(start) = feed.try_next().await.map_err(of_feed)? {
            self.checkpoint.save(self.last, &start.cursor).await?;
        }
        let (mut batches, mut checks) = (feed.ready_chunks(IN_FLIGHT_MAX), interval(CHECK_EVERY));
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        checks.reset();
        loop {
            tokio::select! {
                batch = batches.next() => {
                    let Some(batch) = batch else { return Ok(()) };
                    let batch = batch.into_iter().collect::<Result<Vec<_>, _>>();
                    self.publish(&mut batch.map_err(of_feed)?).await?;
                }
                _ = checks.tick() => self.check_stream().await?,
            }
        }
    }

    /// The stream's own cursor comes before `--cursor`. Continuing another part than was asked for would lose or repeat events.
    /// A part always needs the flag: without it, a stream that is deleted or purged would start over with the whole feed.
    fn starting_cursor(&self, stored: Option<String>) -> Result<Option<String>, Failure> {
        let asked = self.args.part();
        let Some(has) = stored.as_deref().and_then(FeedPart::of).filter(|has| *has != asked) else {
            return Ok(stored.or_else(|| self.args.cursor.clone()));
        };
        let (found, hint) = if self.args.cursor.is_none() {
            ("there is no --cursor".to_owned(), "always pass the cursor that the part began with")
        } else {
            let is_alike = asked.to_string() == has.to_string();
            let asked = if is_alike { "from another division".into() } else { asked.to_string() };
            (format!("--cursor is {asked}"), "give each new part a new --stream and --subject")
        };
        let why = format!("the NATS stream {} has {has}, but {found}", self.args.stream);
        Err(Failure::usage(why).with_hint(hint))
    }

    async fn check_stream(&mut self) -> Result<(), Interruption> {
        let info = self.stream.get_info().await.map_err(Interruption::of_nats)?;
        let (found, last) = (info.state.last_sequence, self.last);
        if info.created != self.stream.cached_info().created {
            return Err(Interruption::of_nats("the stream was created anew"));
        }
        if found != last {
            return Err(Interruption::of_nats(format!("the stream ends at {found}, not {last}")));
        }
        self.has_worked = true;
        Ok(())
    }

    async fn publish(&mut self, batch: &mut [FeedItem]) -> Result<(), Interruption> {
        if !self.args.with_text {
            batch.iter_mut().filter_map(|item| item.event.as_mut()).for_each(remove_text);
        }
        let unstored = self.append(batch, "").await?;
        if !unstored.is_empty() {
            let id_suffix = format!(".{:016x}", rand::random::<u64>());
            if !self.append(unstored, &id_suffix).await?.is_empty() {
                return Err(Interruption::of_nats("a message was acknowledged, but not stored"));
            }
        }
        // While the stream is empty, keep the starting cursor, so that correcting `--type` skips
        // nothing.
        match batch.last() {
            Some(item) if self.last > 0 => self.checkpoint.save(self.last, &item.cursor).await,
            _ => Ok(()),
        }
    }

    /// Sends the items' events. Returns the items from the first one that NATS acknowledged without a sequence.
    async fn append<'b>(
        &mut self,
        items: &'b [FeedItem],
        id_suffix: &str,
    ) -> Result<&'b [FeedItem], Interruption> {
        let config = &self.stream.cached_info().config;
        let (mut acks, mut sequence, mut previous) = (Vec::new(), self.last, None);
        for (position, FeedItem { event, cursor }) in items.iter().enumerate() {
            let Some(event) = event else { continue };
            let body = transcode::Json::of(event).to_vec();
            let id = format!("{}{id_suffix}", event.id);
            let mut message = PublishMessage::build()
                .payload(body.map_err(Interruption::of_nats)?.into())
                .header("Content-Type", "application/cloudevents+json")
                .header(CURSOR_HEADER, cursor.as_str())
                .message_id(&id)
                .expected_stream(&config.name)
                .expected_last_sequence(sequence);
            if let Some(previous) = previous.replace(id) {
                message = message.expected_last_message_id(previous);
            }
            let sent = self.jetstream.send_publish(self.subject(&event.r#type).await?, message);
            let ack = sent.await.map_err(|why| Interruption::of_publish(config, &why))?;
            acks.push((ack, position, cursor));
            sequence = sequence.saturating_add(1);
        }
        let mut duplicate: Option<&str> = None;
        for (ack, position, cursor) in acks {
            let ack = ack.await;
            // A duplicate gets no new sequence, so NATS refuses the next new message. No stored
            // message has a cursor past the duplicate, so save that cursor in the checkpoint.
            if let (Err(_), Some(cursor)) = (&ack, duplicate) {
                self.checkpoint.save(self.last, cursor).await?;
            }
            let ack = ack.map_err(|why| Interruption::of_publish(config, &why))?;
            if ack.sequence == 0 {
                return Ok(items.get(position..).unwrap_or(items));
            }
            duplicate = ack.duplicate.then_some(cursor.as_str());
            self.last = self.last.max(ack.sequence);
            self.has_worked = true;
        }
        Ok(&[])
    }

    /// The subject for an event type. Checks that the stream accepts it, because NATS reports an
    /// unmatched subject as if the stream were briefly down.
    async fn subject(&self, event_type: &str) -> Result<String, Interruption> {
        let kind = event_type.trim_start_matches("paycore.").trim_end_matches(".v1");
        let subject = format!("{}.{kind}", self.args.subject);
        let takes = |config: &Config| config.subjects.iter().any(|it| is_match(it, &subject));
        if takes(&self.stream.cached_info().config) {
            return Ok(subject);
        }
        let config = self.stream.get_info().await.map_err(Interruption::of_nats)?.config;
        if takes(&config) {
            return Err(Interruption::of_nats("the stream's subjects have changed"));
        }
        let (name, subjects) = (config.name, config.subjects);
        let why = format!("the NATS stream {name} does not take {subject}; it takes {subjects:?}");
        Err(Failure::config(why).with_hint("change the stream's subjects, or --subject").into())
    }

    /// The cursor that belongs to the stream's last sequence.
    pub(super) async fn cursor(&self) -> Result<Option<String>, Interruption> {
        let last = self.last;
        // A checkpoint ahead of the stream is from before the stream lost its tail.
        let saved = self.checkpoint.load().await?.filter(|(sequence, _)| *sequence <= last);
        if last == 0 || saved.as_ref().is_some_and(|(sequence, _)| *sequence == last) {
            return Ok(saved.map(|(_, cursor)| cursor));
        }
        match self.stream.get_raw_message(last).await {
            Ok(message) => match message.headers.get(CURSOR_HEADER) {
                Some(cursor) => Ok(Some(cursor.as_str().to_owned())),
                None => Err(Interruption::Permanent(
                    Failure::usage(format!("message {last} of the stream is not from a feed"))
                        .with_hint("give the feed a stream of its own with --stream and --subject"),
                )),
            },
            Err(why) if why.kind() == RawMessageErrorKind::NoMessageFound => {
                Ok(saved.map(|(_, cursor)| cursor))
            }
            Err(why) => Err(Interruption::of_nats(why)),
        }
    }
}

/// Leaves what an erasure would, because none can reach the stream.
fn remove_text(event: &mut v1::Event) {
    event.memo.clear();
    event.metadata.retain(|key, _| !Annotation::is_personal(key));
    // Only a refund's reason is a caller's text.
    if !event.refund.is_empty() {
        event.reason.clear();
    }
    if let Some(notice) = &mut event.closure {
        notice.objection.clear();
    }
}

/// Matches a subject against a NATS filter, in which `*` is one token and `>` is all the rest.
fn is_match(filter: &str, subject: &str) -> bool {
    let mut tokens = subject.split('.');
    for wanted in filter.split('.') {
        match tokens.next() {
            Some(_) if wanted == ">" => return true,
            Some(token) if wanted == "*" || wanted == token => {}
            _ => return false,
        }
    }
    tokens.next().is_none()
}
