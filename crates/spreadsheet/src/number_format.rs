//! The units in a cell's number format. A workbook stores $12.50 as the number 12.5 and the format `"$"0.00`.

/// The longest format that spreadsheets allow.
const CODE_CHARS_MAX: usize = 255;

/// What a format shows around a positive number, without spaces and punctuation.
#[derive(Debug, Default)]
pub(crate) struct Units {
    before: String,
    after: String,
}

impl Units {
    pub(crate) fn of(code: &str) -> Self {
        let is_unit = |c: &char| {
            "$%".contains(*c)
                || !(c.is_ascii_punctuation() || c.is_whitespace() || "–—".contains(*c))
        };
        let (mut units, mut is_after) = (Self::default(), false);
        let mut chars = code.chars().take(CODE_CHARS_MAX);
        while let Some(c) = chars.next() {
            let mut until = |end| chars.by_ref().take_while(|c| *c != end).collect::<String>();
            let literal = match c {
                // The other sections are for negative numbers, zero and text.
                ';' => break,
                '"' => until('"'),
                // `[$€-407]` is a sign and a locale. Other brackets hold a colour or a condition.
                '[' => {
                    let inside = until(']');
                    let sign = inside.strip_prefix('$').and_then(|rest| rest.split('-').next());
                    sign.unwrap_or_default().to_owned()
                }
                '\\' => chars.next().into_iter().collect(),
                // The next character only pads.
                '_' | '*' => {
                    chars.next();
                    continue;
                }
                _ if c.is_ascii_alphanumeric() || "#?".contains(c) => {
                    is_after = true;
                    continue;
                }
                _ => c.to_string(),
            };
            let side = if is_after { &mut units.after } else { &mut units.before };
            side.extend(literal.chars().filter(is_unit));
        }
        // `G/通用格式` is the Chinese name of `General`.
        Self { after: units.after.replace("通用格式", ""), ..units }
    }

    pub(crate) fn around(&self, number: &str) -> String {
        format!("{}{number}{}", self.before, self.after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_units_are_kept() {
        for (code, shown) in [
            ("General", "5"),
            ("G/通用格式", "5"),
            (r"0.00_);[Red]\(0.00\)", "5"),
            (r##"_-* #,##0.00\ _€_-;"-"??"##, "5"),
            ("[$-804]0.00E+00", "5"),
            (r##""$"#,##0.00"##, "$5"),
            (r"\$0", "$5"),
            ("£0", "£5"),
            (r"#,##0.00\ [$€-407]", "5€"),
            (r#"[$¥-804]0"元""#, "¥5元"),
            (r#"0.0"万""#, "5万"),
            ("0%", "5%"),
        ] {
            assert_eq!(Units::of(code).around("5"), shown, "{code}");
        }
    }
}
