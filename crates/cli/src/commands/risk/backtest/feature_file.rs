//! The CSV file of each payment's features, from which a model can learn.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read as _, Write as _};
use std::path::{Path, PathBuf};

use app::exit::Failure;
use export::Leg;
use jiff::Timestamp;
use products::risk::{Feature, Kind, Score};
use tempfile::NamedTempFile;

use super::replay::Replayed;

/// The columns before the features.
const HEAD: &str = "transfer_id,booked_at,payer,payee,is_fraud,verdict,points";

/// It appears under its name only once it is whole.
pub(super) struct FeatureFile {
    path: PathBuf,
    features: Vec<Feature>,
    file: BufWriter<NamedTempFile>,
}

impl FeatureFile {
    /// Replaces only a file of its own kind, since the flag stands beside those that name the inputs.
    pub(super) fn create(path: &Path, lacked: &[Feature]) -> Result<Self, Failure> {
        if fs::symlink_metadata(path).is_ok_and(|it| !it.is_file() || !has_features(path)) {
            let why = format!("--features: {} exists, and is no file of features", path.display());
            return Err(Failure::usage(why).with_hint("choose another name"));
        }
        let features: Vec<_> =
            Feature::ALL.iter().copied().filter(|it| !lacked.contains(it)).collect();
        let create = || {
            let mut file = BufWriter::new(NamedTempFile::new_in(path.parent().unwrap_or(path))?);
            write!(file, "{HEAD}")?;
            features.iter().try_for_each(|it| write!(file, ",{}", it.name()))?;
            writeln!(file).map(|()| file)
        };
        let file = create().map_err(|why| Failure::io(path.display(), &why))?;
        Ok(Self { path: path.to_owned(), features, file })
    }

    pub(super) fn write(
        &mut self,
        leg: &Leg,
        payment: &Replayed,
        score: &Score,
    ) -> Result<(), Failure> {
        write_row(&mut self.file, &self.features, leg, payment, score)
            .map_err(|why| Failure::io(self.path.display(), &why))
    }

    pub(super) fn finish(self) -> Result<(), Failure> {
        let file = self.file.into_inner().map_err(io::IntoInnerError::into_error);
        let kept = file.and_then(|it| it.persist(&self.path).map_err(|why| why.error));
        kept.map(drop).map_err(|why| Failure::io(self.path.display(), &why))
    }
}

fn has_features(path: &Path) -> bool {
    let mut head = [0; HEAD.len()];
    File::open(path).and_then(|mut it| it.read_exact(&mut head)).is_ok() && head == HEAD.as_bytes()
}

/// No cell needs quotes: each is an id, a number or a word of ours.
fn write_row(
    file: &mut impl io::Write,
    features: &[Feature],
    leg: &Leg,
    payment: &Replayed,
    score: &Score,
) -> io::Result<()> {
    let at = Timestamp::from_millisecond(leg.posting.at.0.cast_signed()).unwrap_or(Timestamp::MAX);
    let payee = payment.receiver.map(|it| it.to_string()).unwrap_or_default();
    write!(file, "{},{at:.3},{},{payee},", leg.transfer, leg.payer)?;
    write!(file, "{},{},{}", u8::from(payment.is_fraud), score.verdict.name(), score.points)?;
    for &feature in features {
        let value = payment.features[feature];
        let kind = Kind::ALL.iter().find(|it| feature == Feature::Kind && **it as u64 == value);
        match (feature, kind) {
            (_, Some(kind)) => write!(file, ",{}", kind.name())?,
            (Feature::Currency, _) => write!(file, ",{}", leg.currency.code())?,
            _ => write!(file, ",{value}")?,
        }
    }
    writeln!(file)
}
