//! The structured references that a creditor puts on an invoice.

use client::WireReference;
use spreadsheet::shown;

use super::order::Details;

pub(crate) fn is_structured_reference(text: &str) -> bool {
    WireReference::is_iso_11649(text) || is_qr_reference(text)
}

/// That of a Swiss QR-bill: 27 digits, the last of which checks the others.
pub(super) fn is_qr_reference(text: &str) -> bool {
    const CARRIES: [u8; 10] = [0, 9, 4, 6, 8, 2, 7, 1, 3, 5];
    let carry = |carry: u8, byte: u8| {
        let digit = byte.checked_sub(b'0').filter(|it| *it < 10)?;
        CARRIES.get(usize::from((carry + digit) % 10)).copied()
    };
    text.len() == 27 && text.bytes().try_fold(0, carry) == Some(0)
}

pub(super) fn check(Details { payee, memo, reference }: &Details) -> Result<(), String> {
    if !reference.is_empty() && !is_structured_reference(reference) {
        let why = "is neither an RF reference nor a QR reference with the right check digits";
        return Err(format!("reference `{}` {why}", shown(reference)));
    }
    match (payee.has_qr_iban(), is_qr_reference(reference)) {
        (true, false) => Err("a QR-IBAN needs the bill's QR reference in the column `reference`"),
        (false, true) => Err("a QR reference needs the bill's QR-IBAN as the account"),
        (false, false) if !reference.is_empty() && !memo.is_empty() => {
            Err("banks take a reference or a memo, not both")
        }
        _ => Ok(()),
    }
    .map_err(str::to_owned)
}
