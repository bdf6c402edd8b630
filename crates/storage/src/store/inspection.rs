//! Finds out what has become of an archive object.
//!
//! Two small *notes* can lie beside an object. They are named after its last step and the digest of
//! its records, which all replicas agree on, whatever bytes each would merge them into.
//!
//! | Note | Says |
//! | --- | --- |
//! | `.copy` | Which object has the same records. A replica writes it after uploading them again. |
//! | `.given-up` | Who accepted that the records are lost, and why. |

use xxhash_rust::xxh3::Xxh3;

use super::error::DAMAGED;
use super::{Object, Pace, StoreError, Tiers, Volume, VolumeFacts, files};

/// The bytes of one request for a whole object.
pub(super) const PIECE_LEN: usize = 4 << 20;

/// How much of an object is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    LastByte,
    /// All bytes, which are compared with its digest.
    Whole,
}

#[derive(Debug)]
pub enum Finding {
    Sound,
    /// It is lost, and this one has the same records.
    Copied(Object),
    /// It is lost, and the operator's note says so.
    GivenUp(String),
    Lost(StoreError),
}

impl Object {
    fn folder(&self) -> &str {
        self.name.rsplit_once('/').map_or("", |(folder, _)| folder)
    }
}

fn note_name(folder: &str, records: &VolumeFacts, kind: &str) -> String {
    format!("{folder}/{:012}-{:032x}.{kind}", records.interval.last.0, records.digest)
}

impl Volume {
    /// Its object, with enough facts to inspect it but not to open it.
    #[must_use]
    pub fn archived_object(&self) -> Option<Object> {
        let (name, len) = self.object()?;
        let file_digest = u128::from_str_radix(name.rsplit_once('-')?.1, 16).ok()?;
        let facts = VolumeFacts { number: 0, len, file_digest, ..*self.facts() };
        Some(Object { name: name.to_owned(), facts })
    }
}

impl Tiers {
    /// # Errors
    /// If the store fails. A loss is a finding.
    pub fn inspect(
        &self,
        object: &Object,
        depth: Depth,
        pace: &mut Pace<'_>,
    ) -> Result<Finding, StoreError> {
        let Some(loss) = self.loss_of(object, depth, pace)? else { return Ok(Finding::Sound) };
        let copy = self.copy_of(object.folder(), &object.facts)?;
        if let Some(copy) = copy.filter(|copy| copy.name != object.name)
            && self.loss_of(&copy, depth, pace)?.is_none()
        {
            return Ok(Finding::Copied(copy));
        }
        let note = self.note(&note_name(object.folder(), &object.facts, "given-up"))?;
        let text = note.map(|note| String::from_utf8_lossy(&note).trim().to_owned());
        Ok(text.map_or(Finding::Lost(loss), Finding::GivenUp))
    }

    /// Fails unless the object's last byte can be read.
    pub fn probe(&self, Object { name, facts }: &Object) -> Result<(), StoreError> {
        let last = facts.len.saturating_sub(1)..facts.len;
        self.request(name, |store| store.download(name, last)).map(drop)
    }

    /// Fails unless the store is the one to which the node is bound. Another one lacks every object.
    pub fn check_binding(&self, object: &Object) -> Result<(), StoreError> {
        self.request(&object.name, |store| store.prepare())
    }

    /// Notes that an object's records are lost for good.
    pub fn give_up(&self, object: &Object, text: &str) -> Result<(), StoreError> {
        self.put_note(&note_name(object.folder(), &object.facts, "given-up"), text.as_bytes())
    }

    /// The object that was last uploaded again with some records. A note that is damaged counts as
    /// absent.
    pub(super) fn copy_of(
        &self,
        folder: &str,
        records: &VolumeFacts,
    ) -> Result<Option<Object>, StoreError> {
        let note = self.note(&note_name(folder, records, "copy"))?;
        let key = |facts: &VolumeFacts| (facts.interval.last, facts.digest);
        let copy = note.and_then(|note| Object::decode(&note).ok());
        Ok(copy.filter(|copy| key(&copy.facts) == key(records)))
    }

    pub(super) fn note_copy(&self, copy: &Object) -> Result<(), StoreError> {
        self.put_note(&note_name(copy.folder(), &copy.facts, "copy"), &copy.encode())
    }

    /// The error that says how an object is lost, if it is.
    pub(super) fn loss_of(
        &self,
        object: &Object,
        depth: Depth,
        pace: &mut Pace<'_>,
    ) -> Result<Option<StoreError>, StoreError> {
        let read = match depth {
            Depth::LastByte => self.probe(object),
            Depth::Whole => self.download(object, pace, |_| Ok(())),
        };
        match read {
            Err(error) if error.lost_object().is_some() => Ok(Some(error)),
            read => read.map(|()| None),
        }
    }

    /// Passes an object's bytes to `take`, and then verifies them.
    pub(super) fn download(
        &self,
        Object { name, facts }: &Object,
        pace: &mut Pace<'_>,
        mut take: impl FnMut(&[u8]) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut hash = Xxh3::new();
        for (offset, len) in files::pieces(facts.len, PIECE_LEN) {
            if !pace(len as u64) {
                return Err(StoreError::GivenUp);
            }
            let range = offset..offset.saturating_add(len as u64);
            let piece = self.request(name, |store| store.download(name, range))?;
            hash.update(&piece);
            take(&piece)?;
        }
        if hash.digest128() != facts.file_digest {
            return Err(StoreError::archive(name, DAMAGED));
        }
        Ok(())
    }

    fn note(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        self.request(name, |store| store.note(name))
    }

    fn put_note(&self, name: &str, bytes: &[u8]) -> Result<(), StoreError> {
        self.request(name, |store| {
            store.prepare().and_then(|()| store.write(name, &mut |to| to.write_all(bytes)))
        })
    }
}
