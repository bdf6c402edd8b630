//! Runs the `sh` blocks of the manual in order, each page in a shell of its own.
//!
//! | In a page | Effect |
//! | --- | --- |
//! | `paycore demo FLAGS` | The page gets its own demo. The other pages share one. |
//! | `COMMAND  # shows TEXT` | The command must succeed and print the text. |
//! | `COMMAND  # fails with CODE` | The command must fail and print the code. |
//! | A block that calls `curl` | Only `the_curl_examples_run` runs it. |
//! | A block marked `sh no-run` | It is skipped: it builds, or needs more than a demo. |

use super::demo::Demo;
use super::page::{self, Block, Page, assert_none};
use crate::support::sample;

/// The pages that run before those of `docs/products` and `docs/recipes`.
const PAGES: &[&str] = &[
    "README.md",
    "docs/accounts.md",
    "docs/overdrafts.md",
    "docs/bank-files.md",
    "docs/assets.md",
    "docs/income.md",
    "docs/trial-balance.md",
    "docs/idempotency.md",
    "docs/money-safety.md",
    "docs/consistency.md",
    "docs/http.md",
    "docs/payroll.md",
    "docs/import.md",
    "docs/tables.md",
    "docs/lists.md",
    "docs/feed.md",
    "docs/export.md",
    "docs/freezes.md",
    "docs/audit-log.md",
    "docs/books.md",
    "docs/tenants.md",
    "docs/sessions.md",
    "examples/README.md",
];

/// Makes an HTTP error fail its example.
pub(super) const STRICT_CURL: &str = "curl() { command curl --fail-with-body \"$@\"; }";

#[test]
#[ignore = "slow; run by `make full`"]
fn the_shell_examples_run() {
    run_pages(false);
}

#[test]
#[ignore = "needs curl; run by `make ignored`"]
fn the_curl_examples_run() {
    run_pages(true);
}

fn run_pages(has_curl: bool) {
    let mut shared = Demo::start("");
    let mut problems = Vec::new();
    let below = ["docs/products", "docs/recipes"].into_iter().flat_map(page::below);
    for page in PAGES.iter().copied().map(Page::read).chain(below) {
        let (_, mut blocks) = page.split();
        blocks.retain(|block| block.info == "sh");
        assert!(!blocks.is_empty(), "{} has no example", page.name);
        let calls_curl = |block: &Block| block.lines.concat().contains("curl ");
        let is_in_ci = page.name == "README.md" || blocks.iter().any(calls_curl);
        if has_curl && !sample::is_full() && !is_in_ci {
            // The other test runs all of this page.
            continue;
        }
        blocks.retain(|block| has_curl || !calls_curl(block));
        let (mut script, mut flags) = (vec![STRICT_CURL.to_owned()], String::new());
        for block in blocks {
            for line in block.lines.join("\n").replace("\\\n", "").lines() {
                match line.strip_prefix("paycore demo") {
                    Some(rest) => flags.push_str(rest.split('#').next().unwrap().trim()),
                    None => script.push(checked(line)),
                }
            }
        }
        let mut own = (!flags.is_empty()).then(|| Demo::start(&flags));
        if let Err(transcript) = own.as_mut().unwrap_or(&mut shared).run(&script.join("\n")) {
            problems.push(format!("{}: the last command failed:\n{transcript}", page.name));
        }
    }
    problems.extend(shared.run("paycore audit").err());
    assert_none(&problems);
}

/// A line of an example, with a check of what its comment promises.
pub(super) fn checked(line: &str) -> String {
    let expect = |(command, text): (&str, &str), test: &str| {
        format!(
            "status=0; output=$(set +x; {command} 2>&1) || status=$?\n\
             [[ $status {test} 0 && $output == *'{text}'* ]] || exit 1"
        )
    };
    let shows = line.split_once(" # shows ").map(|parts| expect(parts, "-eq"));
    let fails = line.split_once(" # fails with ").map(|parts| expect(parts, "-ne"));
    shows.or(fails).unwrap_or_else(|| line.to_owned())
}
