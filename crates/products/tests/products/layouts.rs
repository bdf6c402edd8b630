//! Golden bytes of every variant and field of the stored types of the ledger and the products.
//!
//! A line of `golden/layouts/level-N.txt` has the kind of record, its bytes with fixed-size
//! integers, its bytes with variable-size integers, and its `Debug` text without type names. The
//! first encoding shows a changed width, the second a changed sign, and the text two fields or
//! variants that trade places. After renaming a field or a variant, edit the text only.
//!
//! A field that a level appends brings no new variant, and so no new sample. `level-3-bytes.txt`
//! therefore has each longer record as release 0.3.0 wrote it. Its text is empty, so it names no field.
//! A numbered field or a presence bit does count as a variant.
//!
//! The samples are generated and only have to decode. `replay` covers real values and private types.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

mod generate;
mod kinds;
mod probe;

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;

use self::kinds::KINDS;
use self::probe::{Coverage, Decoder};
use crate::encoding::assert_same_meaning;
use crate::hex;

const GOLDEN: &str = "tests/golden/layouts";

/// The text of a file, or of all files under a directory.
fn read_all(path: &Path) -> String {
    if path.is_file() {
        return std::fs::read_to_string(path).unwrap();
    }
    path.read_dir().unwrap().map(|entry| read_all(&entry.unwrap().path())).collect()
}

fn samples(golden: &str) -> impl Iterator<Item = [&str; 4]> {
    golden.lines().map(|line| line.splitn(4, ' ').collect::<Vec<_>>().try_into().unwrap())
}

/// What a kind's samples cover. `None` if it has no samples.
fn coverage(golden: &str, kind: &str, decode: Decoder) -> Option<Coverage> {
    let mut coverage: Option<Coverage> = None;
    for [_, fixed, ..] in samples(golden).filter(|sample| sample[0] == kind) {
        coverage.get_or_insert_default().add(decode, &hex::read(fixed));
    }
    coverage
}

#[test]
fn stored_types_keep_their_layout() {
    for [kind, fixed, variable, text] in samples(&read_all(GOLDEN.as_ref())) {
        let (_, decode) = KINDS.iter().find(|(name, _)| *name == kind).expect(kind);
        let value = decode(&hex::read(fixed)).value;
        let value = value.unwrap_or_else(|error| panic!("{kind} does not decode: {error}: {text}"));
        assert_eq!(value.encodings(), [fixed, variable], "{kind} is encoded differently: {text}");
        assert_same_meaning(kind, text, &format!("{value:?}"));
    }
}

/// With `UPDATE_GOLDENFILES=1`, appends the missing samples to the file of the open level.
#[test]
fn every_variant_has_a_sample() {
    let golden = read_all(GOLDEN.as_ref());
    for &(kind, decode) in KINDS {
        let coverage = coverage(&golden, kind, decode);
        let missing = coverage.as_ref().map(Coverage::missing);
        if missing.as_ref().is_some_and(Vec::is_empty) {
            continue;
        }
        let is_recording = std::env::var_os("UPDATE_GOLDENFILES").is_some();
        assert!(is_recording, "{kind} lacks samples ({missing:?}); run with UPDATE_GOLDENFILES=1");
        append(kind, decode, &generate::samples(kind, decode, coverage));
    }
}

fn append(kind: &str, decode: Decoder, samples: &[Vec<u8>]) {
    let source = read_all("src".as_ref()) + &read_all("../ledger/src".as_ref());
    let is_separator = |c: char| !c.is_alphanumeric();
    let structs: BTreeSet<_> =
        source.split("struct ").filter_map(|rest| rest.split(is_separator).next()).collect();
    let path = format!("{GOLDEN}/level-{}.txt", ledger::LEVEL_MAX);
    let mut file = std::fs::File::options().create(true).append(true).open(path).unwrap();
    for sample in samples {
        let value = decode(sample).value.unwrap();
        let debug = format!("{value:?}").replace(" {", "{");
        let text =
            debug.split_inclusive(is_separator).map(|word| match word.strip_suffix(['{', '(']) {
                Some(name) if structs.contains(name) => &word[name.len()..],
                _ => word,
            });
        let text = text.collect::<String>().replace("Version2", "");
        writeln!(file, "{kind} {} {text}", value.encodings().join(" ")).unwrap();
    }
}
