//! Records a run's events in order, with one clock for all.

use std::cell::RefCell;
use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::time::Instant;

use anyhow::Context;

use crate::history::{Call, End, Event};

/// Writes the history to a file, and keeps it in memory.
pub(crate) struct Recorder {
    began: Instant,
    kept: RefCell<Kept>,
}

struct Kept {
    out: BufWriter<File>,
    events: Vec<Event>,
    latest: u64,
    index: u64,
}

impl Recorder {
    /// Creates the file, and starts the clock.
    pub(crate) fn create(path: &Path) -> anyhow::Result<Self> {
        let out = File::create(path).with_context(|| format!("creating {}", path.display()))?;
        let kept = Kept { out: BufWriter::new(out), events: Vec::new(), latest: 0, index: 0 };
        Ok(Self { began: Instant::now(), kept: RefCell::new(kept) })
    }

    /// Nanoseconds since the start.
    pub(crate) fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(crate) fn begin(&self, process: u64, call: &Call) -> anyhow::Result<()> {
        let call = call.clone();
        self.write(|time, index| Event::Invoke { process, time, index, call })
    }

    pub(crate) fn end(
        &self,
        process: u64,
        call: &Call,
        end: &End,
        words: String,
    ) -> anyhow::Result<()> {
        let f = call.f().to_owned();
        let end = end.clone();
        self.write(|time, index| match end {
            End::Ok(answer) => Event::Ok { process, time, index, answer },
            End::Fail(value, error) => Event::Fail { process, time, index, f, value, error },
            End::Info => Event::Info { process, time, index, f, error: words },
        })
    }

    /// The number of calls that have failed with a lower-case code since a time.
    pub(crate) fn told(&self, code: &str, since: u64) -> u64 {
        let kept = self.kept.borrow();
        let ends = kept.events.iter().rev().filter_map(|event| match event {
            Event::Fail { time, error, .. } => Some((*time, Some(error))),
            Event::Invoke { time, .. } | Event::Ok { time, .. } | Event::Info { time, .. } => {
                Some((*time, None))
            }
            Event::Meta(_) | Event::Fault { .. } | Event::Phase { .. } | Event::Final { .. } => {
                None
            }
        });
        let since = ends.take_while(|(time, _)| *time >= since);
        let told = since.filter(|(_, error)| error.is_some_and(|error| error == code));
        u64::try_from(told.count()).unwrap_or(u64::MAX)
    }

    pub(crate) fn phase(&self, name: &str) -> anyhow::Result<()> {
        self.write(|time, _| Event::Phase { name: name.to_owned(), time })
    }

    /// Records any other event.
    pub(crate) fn put(&self, event: Event) -> anyhow::Result<()> {
        self.write(|_, _| event)
    }

    /// Flushes the file, and returns all events so far.
    pub(crate) fn events(&self) -> anyhow::Result<Vec<Event>> {
        let mut kept = self.kept.borrow_mut();
        kept.out.flush()?;
        Ok(kept.events.clone())
    }

    fn write(&self, event: impl FnOnce(u64, u64) -> Event) -> anyhow::Result<()> {
        let now = self.now();
        let mut kept = self.kept.borrow_mut();
        kept.latest = kept.latest.max(now);
        let event = event(kept.latest, kept.index);
        kept.index = kept.index.saturating_add(1);
        serde_json::to_writer(&mut kept.out, &event)?;
        kept.out.write_all(b"\n")?;
        kept.events.push(event);
        Ok(())
    }
}
