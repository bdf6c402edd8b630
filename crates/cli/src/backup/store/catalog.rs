//! A store's documents: its description, its bases and its segments.
//!
//! A document is a line with the XXH3-128 checksum of the rest, a line of JSON, and for a segment
//! the payload.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use app::exit::Failure;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use objects::{Lease, Location, Objects};
use prost::Message as _;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::store::Offer;
use wire::proto::cluster::LogPage;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

use super::encryption::{Identities, encrypt};
use super::location::{damaged, failed, failure, unless_damaged};

/// How long a request to the store may go without progress.
const PATIENCE: Duration = Duration::from_secs(60);

/// The store format. A release reads its own format and all earlier ones.
const FORMAT: u32 = 1;

const ABOUT_NAME: &str = "store";

/// The size limit for reading a document: several times the largest segment.
const DOCUMENT_BYTES_MAX: u64 = 512 << 20;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct About {
    format: u32,
    /// Random. Every document repeats it, so that one from another store is noticed.
    pub(crate) id: String,
    pub(crate) cluster: String,
    pub(crate) shards: u16,
    /// The age public keys that its data is encrypted to.
    pub(crate) recipients: Vec<String>,
}

/// A checkpoint of every group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Base {
    /// The first segment that it needs.
    pub(crate) number: u64,
    pub(crate) chain: u64,
    /// The earliest time that this base can restore.
    pub(crate) from_ms: u64,
    /// [`Segment::log_bytes`] when the base was started.
    pub(crate) log_bytes: u64,
    pub(crate) groups: Vec<BaseGroup>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct BaseGroup {
    pub(crate) id: u32,
    /// The source node. Volume boundaries differ between nodes, so only this node's match the
    /// stored volumes.
    pub(crate) node: u64,
    pub(crate) shards: Vec<BaseShard>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct BaseShard {
    /// The lengths and digests of its files, in base64.
    offer: String,
    /// Object names: first the pages, then each volume.
    pub(crate) files: Vec<String>,
}

/// A segment's header. It holds all that a writer needs to resume after the segment.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Segment {
    /// Starts at 1, without gaps.
    pub(crate) number: u64,
    /// The number of its chain's first segment.
    pub(crate) chain: u64,
    /// An upper bound on the entries' times. It increases with each segment.
    pub(crate) at_ms: u64,
    /// The chain contains everything acknowledged before this time.
    pub(crate) complete_ms: u64,
    /// The index of the last stored entry, by group.
    pub(crate) cursors: BTreeMap<u32, u64>,
    /// The entries that end at each cursor. Release 0.3.0 stored none.
    #[serde(default)]
    pub(crate) tails: BTreeMap<u32, Tail>,
    /// Bytes of entries in all segments so far.
    pub(crate) log_bytes: u64,
    /// The ids of the nodes' data directories, by which the cluster is recognised.
    pub(crate) disks: BTreeSet<String>,
    /// The topology settings that the data depends on.
    pub(crate) settings: BTreeMap<String, String>,
    /// Where the cluster's archive is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) archive: Option<String>,
}

/// A hash of a log's last entries, by which its history is recognised. An index and a term are not
/// enough, because a cluster whose disks were rolled back uses both again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tail {
    pub(crate) entries: usize,
    hash: u64,
}

impl Tail {
    pub(crate) fn of(entries: &[Bytes]) -> Self {
        let hash = entries.iter().fold(0, |hash, entry| xxh3_64_with_seed(entry, hash));
        Self { entries: entries.len(), hash }
    }
}

#[derive(Serialize, Deserialize)]
struct Document<T> {
    store: String,
    name: String,
    content: T,
}

impl BaseShard {
    pub(crate) fn new(offer: &Offer, files: Vec<String>) -> Self {
        Self { offer: BASE64.encode(offer.encode()), files }
    }

    pub(crate) fn offer(&self) -> Result<Offer, Failure> {
        let offer =
            Offer::decode(&BASE64.decode(&self.offer).unwrap_or_default(), Path::new("a base"));
        offer.map_err(|why| Failure::coded("BACKUP_DAMAGED", why.to_string()))
    }
}

impl Base {
    /// The shards in order, with the meta group last.
    pub(crate) fn shards(&self) -> impl Iterator<Item = &BaseShard> {
        self.groups.iter().flat_map(|group| &group.shards)
    }
}

pub(super) fn base_name(number: u64) -> String {
    format!("bases/{number:012}")
}

pub(super) fn segment_name(number: u64) -> String {
    format!("log/{number:012}")
}

pub(crate) fn file_name(base: u64, digest: u128) -> String {
    format!("files/{base:012}/{digest:032x}")
}

/// The number in the name of a base, a segment or a file.
pub(super) fn number_of(name: &str) -> Option<u64> {
    name.split('/').nth(1)?.parse().ok()
}

pub(crate) struct Store {
    pub(super) objects: Objects,
    pub(crate) about: About,
    /// Set by a writer. `None` where a taken name keeps writers apart.
    lease: OnceLock<Option<Lease>>,
}

impl Store {
    pub(crate) fn open(location: &Location) -> Result<Self, Failure> {
        let objects = Objects::open(location, PATIENCE).map_err(failure)?;
        let missing = || {
            Failure::coded(
                "BACKUP_UNFINISHED",
                format!("{location}/{ABOUT_NAME} is missing, so this is not a continuous backup"),
            )
            .with_hint("check the location")
        };
        let (document, _) = read::<About>(&objects, ABOUT_NAME)?.ok_or_else(missing)?;
        if document.content.format > FORMAT {
            return Err(damaged(objects.location(), ABOUT_NAME, "it was made by a later release"));
        }
        Ok(Self { objects, about: document.content, lease: OnceLock::new() })
    }

    /// Opens a cluster's store, or creates it if the location is empty.
    pub(crate) fn open_or_create(
        location: &Location,
        cluster: &str,
        shards: u16,
        recipients: &[String],
    ) -> Result<Self, Failure> {
        let objects = Objects::open(location, PATIENCE).map_err(failure)?;
        if objects.read(ABOUT_NAME).map_err(failure)?.is_none() {
            if objects
                .list("", "")
                .map_err(failure)?
                .iter()
                .any(|(name, _)| !name.starts_with(".tmp"))
            {
                let what = format!("{location} is not empty, and is not a continuous backup");
                return Err(Failure::coded("DIRECTORY_NOT_EMPTY", what));
            }
            let id = format!("{:032x}", rand::random::<u128>());
            let about = About {
                format: FORMAT,
                id,
                cluster: cluster.to_owned(),
                shards,
                recipients: recipients.to_vec(),
            };
            let store = Self { objects, about, lease: OnceLock::new() };
            store.create(ABOUT_NAME, &store.about, &[])?;
            return Ok(store);
        }
        let store = Self::open(location)?;
        let known = &store.about.recipients;
        if !recipients.is_empty() && BTreeSet::from_iter(recipients) != BTreeSet::from_iter(known) {
            let what = if known.is_empty() {
                "is not encrypted".to_owned()
            } else {
                format!("is encrypted to {}", known.join(" and "))
            };
            return Err(Failure::config(format!("--encrypt-to: {location} {what}"))
                .with_hint("a store keeps its keys; use a new location for others"));
        }
        Ok(store)
    }

    /// Checks that the location still holds this backup. A disk may have been unmounted, or another mounted.
    pub(crate) fn check_identity(&self) -> Result<(), Failure> {
        let what = match read::<About>(&self.objects, ABOUT_NAME)? {
            Some((found, _)) if found.store == self.about.id => return Ok(()),
            Some(_) => "it is of another backup than the one that this process began with",
            // Our own log shows that only this object was lost.
            None if self.newest_intact()?.1.at_ms > 0 => {
                return self.create(ABOUT_NAME, &self.about, &[]).map(drop);
            }
            None => "it is missing; is the backup's disk mounted?",
        };
        Err(failed(self.location(), ABOUT_NAME, what))
    }

    /// Keeps other writers out of a bucket that would let them replace this one's objects.
    pub(crate) fn claim(&self) -> Result<(), Failure> {
        if self.lease.get().is_none() {
            let is_safe = self.objects.creates_exclusively(ABOUT_NAME).map_err(failure)?;
            self.lease.get_or_init(|| if is_safe { None } else { self.objects.lease() });
        }
        let Some(Some(lease)) = self.lease.get() else { return Ok(()) };
        lease.take().map_err(failure)?;
        // Two first runs may both have created the store.
        self.check_identity()
    }

    /// A bucket cannot be swapped like a disk, so it is spared the request.
    fn check_before_write(&self) -> Result<(), Failure> {
        match self.location() {
            Location::Folder(_) => self.check_identity(),
            Location::Bucket { .. } => match self.lease.get() {
                Some(Some(lease)) => lease.check().map_err(failure),
                Some(None) | None => Ok(()),
            },
        }
    }

    pub(crate) const fn location(&self) -> &Location {
        self.objects.location()
    }

    pub(crate) fn identities(&self, file: Option<&Path>) -> Result<Identities, Failure> {
        Identities::read(file, &self.about.recipients, &self.location().to_string())
    }

    /// The numbers of the bases, oldest first.
    pub(crate) fn base_numbers(&self) -> Result<Vec<u64>, Failure> {
        Ok(self
            .objects
            .list("bases", "")
            .map_err(failure)?
            .iter()
            .filter_map(|(name, _)| number_of(name))
            .collect())
    }

    pub(crate) fn base(&self, number: u64) -> Result<Base, Failure> {
        Ok(self.document(&base_name(number))?.0)
    }

    /// The newest base and the last segment.
    pub(crate) fn newest(&self) -> Result<(Option<Base>, Option<Segment>), Failure> {
        let base = self.base_numbers()?.pop().map(|number| self.base(number)).transpose()?;
        let first = base.as_ref().map(|base| base.number);
        let listed = self
            .objects
            .list("log", &first.map(segment_name).unwrap_or_default())
            .map_err(failure)?;
        let last = listed.iter().filter_map(|(name, _)| number_of(name)).chain(first).max();
        Ok((base, last.map(|last| self.segment(last)).transpose()?))
    }

    /// Where a writer continues. If the store's end is damaged, the segment has no cursors, so a
    /// new chain begins after it.
    pub(crate) fn newest_intact(&self) -> Result<(Option<Base>, Segment), Failure> {
        if let Some((base, last)) = unless_damaged(self.newest())? {
            return Ok((base, last.unwrap_or_default()));
        }
        let (newest, log) = (self.base_numbers()?.pop(), self.segment_lengths(0)?);
        let base = newest.map(|number| unless_damaged(self.base(number))).transpose()?.flatten();
        let mut intact =
            log.keys().rev().filter_map(|it| unless_damaged(self.segment(*it)).transpose());
        let mut last = intact.next().transpose()?.unwrap_or_default();
        last.number = log.into_keys().chain(newest).max().unwrap_or(0);
        last.cursors.clear();
        Ok((base, last))
    }

    /// The lengths of the segments from `first` on, by number.
    pub(super) fn segment_lengths(&self, first: u64) -> Result<BTreeMap<u64, u64>, Failure> {
        let listed = self.objects.list("log", &segment_name(first.saturating_sub(1)));
        let listed = listed.map_err(failure)?.into_iter();
        Ok(listed.filter_map(|(name, len)| Some((number_of(&name)?, len))).collect())
    }

    pub(super) fn segment(&self, number: u64) -> Result<Segment, Failure> {
        Ok(self.document(&segment_name(number))?.0)
    }

    /// The last segment of a chain, searched backwards from a later one.
    pub(crate) fn end_of_chain(&self, chain: u64, mut later: Segment) -> Result<Segment, Failure> {
        while later.chain > chain {
            // A chain may have ended because its last segments were damaged.
            let mut earlier = (chain..later.chain).rev();
            let intact =
                earlier.find_map(|number| unless_damaged(self.segment(number)).transpose());
            later = intact.transpose()?.unwrap_or(Segment {
                number: chain,
                chain,
                ..Segment::default()
            });
        }
        Ok(later)
    }

    pub(super) fn read_segment(
        &self,
        number: u64,
        keys: &Identities,
    ) -> Result<(Segment, Vec<LogPage>), Failure> {
        let name = segment_name(number);
        let (segment, payload) = self.document(&name)?;
        let mut plain = Vec::new();
        let mut reader = keys
            .decrypt(io::Cursor::new(payload))
            .map_err(|why| damaged(self.location(), &name, why))?;
        reader.read_to_end(&mut plain).map_err(|why| damaged(self.location(), &name, why))?;
        let (mut plain, mut pages) = (Bytes::from(plain), Vec::new());
        while !plain.is_empty() {
            pages.push(
                LogPage::decode_length_delimited(&mut plain)
                    .map_err(|why| damaged(self.location(), &name, why))?,
            );
        }
        Ok((segment, pages))
    }

    /// Stores a segment, and returns its length.
    pub(crate) fn add_segment(&self, segment: &Segment, pages: &[LogPage]) -> Result<u64, Failure> {
        let (name, mut payload) = (segment_name(segment.number), Vec::new());
        let fill = |out: &mut dyn Write| {
            pages.iter().try_for_each(|page| out.write_all(&page.encode_length_delimited_to_vec()))
        };
        encrypt(&self.about.recipients, &mut payload, fill)
            .map_err(|why| failed(self.location(), &name, why))?;
        self.check_before_write()?;
        self.create(&name, segment, &payload)
    }

    /// Publishes a base whose files are already stored. Returns the document's length.
    pub(crate) fn add_base(&self, base: &Base) -> Result<u64, Failure> {
        self.check_before_write()?;
        self.create(&base_name(base.number), base, &[])
    }

    pub(crate) fn add_file(
        &self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Failure> {
        self.check_before_write()?;
        self.objects.write(name, |out| encrypt(&self.about.recipients, out, fill)).map_err(failure)
    }

    fn create(&self, name: &str, content: &impl Serialize, payload: &[u8]) -> Result<u64, Failure> {
        let document = Document { store: self.about.id.clone(), name: name.to_owned(), content };
        let json =
            serde_json::to_vec(&document).map_err(|why| Failure::internal(why.to_string()))?;
        let covered = [&json[..], b"\n", payload].concat();
        let bytes = [checksum_line(&covered).as_bytes(), &covered].concat();
        let len = bytes.len() as u64;
        self.objects.create(name, bytes).map(|()| len).map_err(failure)
    }

    fn document<T: DeserializeOwned>(&self, name: &str) -> Result<(T, Vec<u8>), Failure> {
        let (document, payload) = read(&self.objects, name)?
            .ok_or_else(|| damaged(self.location(), name, "it is missing"))?;
        if document.store != self.about.id {
            return Err(damaged(self.location(), name, "it belongs to another backup"));
        }
        Ok((document.content, payload))
    }
}

fn checksum_line(covered: &[u8]) -> String {
    format!("{:032x}\n", xxh3_128(covered))
}

type WithPayload<T> = (Document<T>, Vec<u8>);

fn read<T: DeserializeOwned>(
    objects: &Objects,
    name: &str,
) -> Result<Option<WithPayload<T>>, Failure> {
    let Some((download, _)) = objects.read(name).map_err(failure)? else { return Ok(None) };
    let mut bytes = Vec::new();
    download
        .take(DOCUMENT_BYTES_MAX)
        .read_to_end(&mut bytes)
        .map_err(|why| Failure::new(app::exit::IO, why.to_string()))?;
    let (checksum, covered) = bytes.split_at_checked(checksum_line(&[]).len()).unwrap_or_default();
    if checksum != checksum_line(covered).as_bytes() {
        return Err(damaged(objects.location(), name, "its checksum differs"));
    }
    let mut parts = covered.splitn(2, |byte| *byte == b'\n');
    let document: Document<T> = serde_json::from_slice(parts.next().unwrap_or_default())
        .map_err(|why| damaged(objects.location(), name, why))?;
    if document.name != name {
        return Err(damaged(
            objects.location(),
            name,
            format!("it is a copy of {}", document.name),
        ));
    }
    Ok(Some((document, parts.next().unwrap_or_default().to_vec())))
}
