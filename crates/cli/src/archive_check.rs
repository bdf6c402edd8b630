//! Reads every object that a cluster or a backup needs from its archive, and compares it with its
//! digest.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::fmt::Write as _;
use std::io;
use std::ops::Range;
use std::panic::resume_unwind;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use app::exit::{Failure, Verdict};
use app::output::{Paint, Show};
use objects::{Location, Objects};
use serde::Serialize;
use storage::store::{Depth, Fill, Finding, Object, ObjectStore, StoreError, Tiers, at_once};

use crate::backup::time_text;

/// How long a request may go without progress.
const PATIENCE: Duration = Duration::from_secs(30);

/// Each holds 4 MiB.
const OBJECTS_AT_ONCE: usize = 16;

const NOTE_BYTES_MAX: u64 = 64 << 10;

/// Variables with this prefix stand in for the `AWS_*` variables, which may be a backup's.
const OWN_VARIABLES: &str = "ARCHIVE_";

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// `None` if it is not known, so that nothing was checked.
    location: Option<String>,
    objects: usize,
    bytes: u64,
    lost: Vec<Line>,
    given_up: Vec<Line>,
}

#[derive(Debug, Serialize)]
struct Line {
    object: String,
    /// The times of its history.
    from: String,
    until: String,
    what: String,
}

impl Report {
    /// # Errors
    /// If the store fails. Lost objects are in the report.
    pub(crate) fn of(location: Option<String>, objects: Vec<Object>) -> Result<Self, Failure> {
        let objects = BTreeMap::from_iter(objects.into_iter().map(|it| (it.name.clone(), it)));
        let bytes = objects.values().map(|it| it.facts.len).fold(0, u64::saturating_add);
        let (mut lost, mut given_up) = (Vec::new(), Vec::new());
        let checked = location.as_deref().filter(|_| !objects.is_empty());
        let findings = checked.map(|location| inspect_all(location, &objects)).transpose()?;
        for (object, finding) in findings.into_iter().flatten() {
            let interval = object.facts.interval;
            let [from, until] = [interval.first_ms, interval.last_ms].map(|at| time_text(at.0));
            let line = |what| Line { object: object.name.clone(), from, until, what };
            match finding {
                Finding::Sound | Finding::Copied(_) => {}
                Finding::GivenUp(note) => given_up.push(line(note)),
                Finding::Lost(StoreError::Archive { what, .. }) => lost.push(line(what.to_owned())),
                Finding::Lost(other) => lost.push(line(other.to_string())),
            }
        }
        Ok(Self { location, objects: objects.len(), bytes, lost, given_up })
    }

    pub(crate) const fn is_checked(&self) -> bool {
        self.location.is_some()
    }

    pub(crate) fn verdict(&self) -> Result<(), Failure> {
        let Some(first) = self.lost.first() else { return Ok(()) };
        let what = format!(
            "the archive lacks {} of {} objects; the first, {}, {}",
            self.lost.len(),
            self.objects,
            first.object,
            first.what
        );
        Err(Failure::verdict(Verdict::Violated, what).with_hint(
            "delete no copy of the archive, and put the objects back; if no copy is left, see `paycore cluster give-up-object`",
        ))
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let Self { location, objects, bytes, lost, given_up } = self;
        let Some(location) = location else {
            return format!("{} archive · {objects} objects", paint.warn("NOT CHECKED"));
        };
        let state = if lost.is_empty() { paint.good("SOUND") } else { paint.bad("INCOMPLETE") };
        let mut text = format!("{state} archive {location} · {objects} objects · {bytes} bytes");
        for Line { object, from, until, what } in lost.iter().chain(given_up) {
            let _ = write!(text, "\n{object} · from {from} until {until} · {what}");
        }
        text
    }
}

fn inspect_all<'a>(
    location: &str,
    objects: &'a BTreeMap<String, Object>,
) -> Result<Vec<(&'a Object, Finding)>, Failure> {
    let tiers = Tiers::new(0, &[], Some(Arc::new(Store(open(location)?))));
    let left = Mutex::new(objects.values());
    let left = || left.lock().unwrap_or_else(PoisonError::into_inner);
    let next = || left().next();
    let work = || {
        let inspect = |object| Ok((object, tiers.inspect(object, Depth::Whole, &mut at_once)?));
        let found: Result<Vec<_>, StoreError> = std::iter::from_fn(next).map(inspect).collect();
        // A store that fails would keep every other object waiting as long.
        found.inspect_err(|_| left().by_ref().for_each(drop))
    };
    let found: Result<Vec<_>, _> = std::thread::scope(|scope| {
        let threads = Vec::from_iter((0..OBJECTS_AT_ONCE).map(|_| scope.spawn(work)));
        threads.into_iter().map(|it| it.join().unwrap_or_else(|why| resume_unwind(why))).collect()
    });
    let found = found.map_err(|error| {
        unavailable(&error.source().map_or_else(|| error.to_string(), ToString::to_string))
    })?;
    let mut found = Vec::from_iter(found.into_iter().flatten());
    found.sort_by_key(|(object, _)| &object.name);
    Ok(found)
}

fn open(location: &str) -> Result<Objects, Failure> {
    let location = Location::parse(location).map_err(|why| Failure::usage(why.to_string()))?;
    let own = std::env::vars_os().filter_map(|(name, value)| {
        Some((name.to_str()?.strip_prefix(OWN_VARIABLES)?.to_owned(), value.into_string().ok()?))
    });
    let own = Vec::from_iter(own.filter(|(name, it)| name.starts_with("AWS_") && !it.is_empty()));
    let opened = if own.is_empty() {
        Objects::open(&location, PATIENCE)
    } else {
        Objects::open_with(&location, PATIENCE, own)
    };
    opened.map_err(|why| unavailable(&why.to_string()))
}

fn unavailable(why: &str) -> Failure {
    Failure::coded("ARCHIVE_UNAVAILABLE", format!("the archive was not checked: {why}")).with_hint(
        "name its location with --archive, or give its credentials in ARCHIVE_AWS_* variables",
    )
}

struct Store(Objects);

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.location().fmt(f)
    }
}

impl ObjectStore for Store {
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        Ok(self.0.read_range(name, range)?.ok_or(io::ErrorKind::NotFound)?.into())
    }

    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.read(name, range)
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.read_small(name, NOTE_BYTES_MAX)?)
    }

    fn write(&self, _: &str, _: &mut Fill<'_>) -> io::Result<()> {
        self.prepare()
    }

    fn prepare(&self) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }
}
