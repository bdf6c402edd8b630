//! Distinguishes UTF-8 from GB18030 in a file without a byte order mark.
//!
//! Validity alone does not decide. The GB18030 bytes of 谢强 are valid UTF-8 for `лǿ`, and the
//! Windows-1252 bytes of `Müller` are valid GB18030. So the decoded text must also be plausible, or
//! the result is marked as uncertain.

use std::io::{self, BufRead};

use encoding_rs::{Encoding, GB18030, UTF_8};

use crate::source::read_line;

/// Both bytes of a commonly used Chinese character (GB 2312) are at least this.
const COMMON_BYTE_MIN: u8 = 0xa1;

/// The most likely encoding, and whether it is certain.
pub(crate) fn detect(mut reader: impl BufRead) -> io::Result<(&'static Encoding, bool)> {
    let (mut is_utf8, mut is_gb18030, mut looks_like_utf8) = (true, true, false);
    let (mut common, mut rare) = (0_u64, 0_u64);
    while let Some(line) = read_line(&mut reader)? {
        if line.is_ascii() {
            continue;
        }
        match str::from_utf8(&line) {
            Ok(text) => looks_like_utf8 = looks_like_utf8 || is_plausible(text),
            Err(_) => is_utf8 = false,
        }
        is_gb18030 = is_gb18030
            && GB18030.decode_without_bom_handling_and_without_replacement(&line).is_some();
        let mut bytes = line.iter();
        while let Some(lead) = bytes.find(|byte| **byte > 0x80) {
            // The halves of a four-byte character end with a digit, and count for neither side.
            let Some(trail) = bytes.next().filter(|trail| !trail.is_ascii_digit()) else {
                continue;
            };
            let is_common = *lead.min(trail) >= COMMON_BYTE_MIN;
            let count = if is_common { &mut common } else { &mut rare };
            *count = count.saturating_add(1);
        }
    }
    let looks_like_gb18030 = is_gb18030 && common > rare.saturating_mul(3);
    Ok(match (is_utf8, is_gb18030) {
        (true, _) => (UTF_8, looks_like_utf8 || !looks_like_gb18030),
        (false, true) => (GB18030, looks_like_gb18030),
        // Cells with invalid bytes are refused one by one.
        (false, false) => (UTF_8, true),
    })
}

/// Whether the text has a Chinese character, or an accented letter inside a Latin word.
fn is_plausible(text: &str) -> bool {
    let is_accented = |c| matches!(c, '\u{c0}'..='\u{17f}');
    text.contains(|c| matches!(c, '\u{4e00}'..='\u{9fff}'))
        || text.chars().zip(text.chars().skip(1)).any(|(one, next)| {
            one.is_ascii_lowercase() && is_accented(next)
                || is_accented(one) && next.is_ascii_lowercase()
        })
}
