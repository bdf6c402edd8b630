//! Colours, or none.

/// Paints words for one stream.
#[derive(Clone, Copy, Debug)]
pub struct Paint {
    on: bool,
}

impl Paint {
    /// With `on` false, words stay as they are.
    pub const fn new(on: bool) -> Self {
        Self { on }
    }

    /// Whether words are painted.
    pub const fn is_on(self) -> bool {
        self.on
    }

    /// Something that went as it should.
    pub fn good(self, words: &str) -> String {
        self.with("1;32", words)
    }

    /// Something that failed.
    pub fn bad(self, words: &str) -> String {
        self.with("1;31", words)
    }

    /// Something to look at twice.
    pub fn warn(self, words: &str) -> String {
        self.with("1;33", words)
    }

    /// Something that matters.
    pub fn bold(self, words: &str) -> String {
        self.with("1", words)
    }

    /// Black on white, whatever the terminal's own colours are: for cameras.
    pub fn printed(self, words: &str) -> String {
        self.with("30;107", words)
    }

    /// Something that may be read last.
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
    fn words_without_colour_are_the_words() {
        assert_eq!(Paint::new(false).bad("no"), "no");
        assert_eq!(Paint::new(true).bad("no"), "\u{1b}[1;31mno\u{1b}[0m");
    }
}
