//! Escapes control characters, so that text from files and labels cannot control the terminal.
//!
//! A control character is shown as `\u001b`. JSON has the same escape, so JSON output keeps its
//! meaning.

/// Whether a terminal acts on the character: C0 and C1 controls, and the marks that reorder text.
fn is_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A value for one line of output, with all control characters escaped.
pub fn one_line(value: &str) -> String {
    escape(value, &[])
}

/// Output with all control characters escaped except line breaks and tabs.
pub(super) fn plain(text: &str) -> String {
    escape(&text.replace("\r\n", "\n"), &['\n', '\t'])
}

/// Like `plain`, but keeps colour sequences.
pub(super) fn coloured(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut safe = plain(parts.next().unwrap_or_default());
    for part in parts {
        let command = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
        safe.push_str(if command.starts_with('m') { "\x1b[" } else { "\\u001b[" });
        safe.push_str(&plain(part));
    }
    safe
}

fn escape(text: &str, kept: &[char]) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        if is_control(c) && !kept.contains(&c) {
            safe.push_str(&format!("\\u{:04x}", u32::from(c)));
        } else {
            safe.push(c);
        }
    }
    safe
}
