//! Optional ANSI colours.

/// Colours text for one stream.
#[derive(Clone, Copy, Debug)]
pub struct Paint {
    on: bool,
}

impl Paint {
    /// With `on` false, text is returned unchanged.
    pub const fn new(on: bool) -> Self {
        Self { on }
    }

    pub const fn is_on(self) -> bool {
        self.on
    }

    pub fn good(self, words: &str) -> String {
        self.with("1;32", words)
    }

    pub fn bad(self, words: &str) -> String {
        self.with("1;31", words)
    }

    pub fn warn(self, words: &str) -> String {
        self.with("1;33", words)
    }

    pub fn bold(self, words: &str) -> String {
        self.with("1", words)
    }

    /// Black on white regardless of the terminal's theme, so that a camera can scan a QR code.
    pub fn printed(self, words: &str) -> String {
        self.with("30;107", words)
    }

    pub fn dim(self, words: &str) -> String {
        self.with("2", words)
    }

    fn with(self, code: &str, words: &str) -> String {
        if self.on { format!("\x1b[{code}m{words}\x1b[0m") } else { words.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_unchanged_when_colour_is_off() {
        assert_eq!(Paint::new(false).bad("no"), "no");
        assert_eq!(Paint::new(true).bad("no"), "\u{1b}[1;31mno\u{1b}[0m");
    }
}
