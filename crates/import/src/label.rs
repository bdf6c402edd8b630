//! Catches a `--pay-again` label in another spelling, such as `2027-2` for `2027-02`, which would pay every row again.

use app::exit::Failure;
use spreadsheet::{plain, shown};

use super::job::{Import, OnPaid};
use super::keys::Keys;
use crate::history::{History, Written};

impl Import {
    pub(super) async fn claim_label(
        &self,
        history: &impl History,
        keys: &Keys,
    ) -> Result<(), Failure> {
        let OnPaid::PayAgain(label) = &self.job.on_paid else { return Ok(()) };
        let name = keys.bookmark("plain-label", &plain_label(label));
        if history.write(&name, label).await? == Written::Stored
            || history.bookmark(&keys.bookmark("label", label)).await?.is_some()
        {
            return Ok(());
        }
        let earlier = history.bookmark(&name).await?;
        let earlier = shown(&earlier.ok_or(client::Error::Unreadable("bookmark"))?.content);
        let cause = format!(
            "`{}` is another spelling of the earlier label `{earlier}`; nothing was paid now",
            shown(label)
        );
        let remedy = format!("use `{earlier}` to resume it, or a clearly different label");
        Err(self.source.error(cause, remedy))
    }
}

/// A label's words and numbers, without punctuation or leading zeros.
fn plain_label(label: &str) -> String {
    let chars: Vec<char> = label.chars().collect();
    let kind = |it: &char| (it.is_alphanumeric(), it.is_ascii_digit());
    let parts = chars.chunk_by(|one, next| kind(one) == kind(next));
    let words = parts.filter(|part| part.iter().all(|it| it.is_alphanumeric()));
    words.map(|word| plain(&word.iter().collect::<String>())).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn punctuation_and_leading_zeros_do_not_count() {
        for label in ["2027-2", "2027/02", "2027.2."] {
            assert_eq!(plain_label(label), plain_label("2027-02"), "{label}");
        }
        assert_eq!(plain_label("week07"), plain_label("week 7"));
        assert_ne!(plain_label("2027-1-12"), plain_label("2027-11-2"));
    }
}
