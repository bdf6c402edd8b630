//! Takes apart *plain* messages: valid ones whose fields appear once each and in order, as encoders
//! write them. Anything else is left to the generated types.

/// The tag of the length-delimited field with this number, which is below 16.
pub(super) const fn tag(number: u8) -> u8 {
    number << 3 | 2
}

/// Consumes the next message if `read` accepts it. The bytes must begin with the message's length.
pub(super) fn take<T>(bytes: &mut &[u8], read: impl FnOnce(&[u8]) -> Option<T>) -> Option<T> {
    let (length, rest) = short_length(bytes)?;
    let (message, after) = rest.split_at_checked(length)?;
    let plain = read(message)?;
    *bytes = after;
    Some(plain)
}

/// If the next field has this tag, returns its bytes and the rest.
pub(super) fn part(bytes: &[u8], head: u8) -> Option<(&[u8], &[u8])> {
    let (tag, rest) = bytes.split_first()?;
    if *tag != head {
        return None;
    }
    let (length, rest) = short_length(rest)?;
    rest.split_at_checked(length)
}

/// A field's bytes, if it is the last field.
pub(super) fn last<'a>((part, rest): (&'a [u8], &'a [u8])) -> Option<&'a [u8]> {
    rest.is_empty().then_some(part)
}

/// Decodes a varint length of one or two bytes, and returns the rest. A plain message is always
/// below 16 KiB.
fn short_length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    match bytes {
        [low @ 0..0x80, rest @ ..] => Some((usize::from(*low), rest)),
        [low, high @ 0..0x80, rest @ ..] => {
            Some((usize::from(*low & 0x7f) | usize::from(*high) << 7, rest))
        }
        _ => None,
    }
}
