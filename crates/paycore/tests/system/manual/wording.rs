//! Public text uses standard terms, and describes the present.

use serde_json::Value;

use super::demo::Demo;
use super::page::{self, HELP, Page, assert_none, root, without_code};
use crate::support::get;

/// The commits of the release promises.
const RELEASED: [&str; 7] =
    ["314703a", "05af7ef", "38957c6", "3783fde", "f174793", "84c2923", "0adb042"];

/// How many words before and after an avoided word may show that it has its ordinary sense.
const CONTEXT_WORDS: usize = 6;

#[test]
fn the_pages_use_standard_terms() {
    let mut pages = page::below("docs");
    pages.extend(page::below("contributing"));
    pages.extend(["README.md", "ARCHITECTURE.md", "CHANGELOG.md"].map(Page::read));
    assert_standard_terms(&pages);
}

#[test]
fn the_help_uses_standard_terms() {
    assert_standard_terms(&HELP);
}

#[test]
fn the_openapi_document_uses_standard_terms() {
    let demo = Demo::start("");
    let (_, document) = get(&demo.0.http, "/openapi.json").unwrap();
    let texts = strings("openapi.json".to_owned(), serde_json::from_str(&document).unwrap());
    assert!(texts.len() > 1_000, "{document}");
    assert_standard_terms(&texts);
}

#[test]
fn no_page_cites_a_commit_or_tells_history() {
    // The directory of a benchmark run ends with the commit that it measured.
    let performance = Page::read("docs/performance.md").text;
    let runs = std::fs::read_dir(root().join("bench/results")).unwrap();
    let runs = runs.map(|run| run.unwrap().file_name().into_string().unwrap());
    let runs: Vec<_> = runs.filter(|run| performance.contains(run)).collect();
    let mut problems = Vec::new();
    for Page { name, text } in page::all() {
        let words = words(&text);
        for word in words.iter().filter(|word| is_commit(word)) {
            if !RELEASED.contains(&&word[..7]) && !runs.iter().any(|run| run.contains(&word[..7])) {
                problems.push(format!("{name}: cites {word}"));
            }
        }
        let text = words.join(" ");
        for phrase in ["used to be", "formerly", "previously", "earlier commit", "earlier build"] {
            if name != "CHANGELOG.md" && text.contains(phrase) {
                problems.push(format!("{name}: tells history: \"{phrase}\""));
            }
        }
    }
    assert_none(&problems);
}

fn is_commit(word: &str) -> bool {
    matches!(word.len(), 7..=12 | 40)
        && word.chars().all(|c| c.is_ascii_hexdigit())
        && word.contains(char::is_numeric)
        && word.contains(char::is_alphabetic)
}

/// Released names are exempt where they are written as code or as a flag.
fn assert_standard_terms(pages: &[Page]) {
    let terms = Page::read("crates/paycore/tests/system/manual/terms.txt").text;
    let rules = terms.lines().filter(|line| !line.starts_with('#'));
    let rules: Vec<Vec<_>> = rules.map(|line| line.split('|').map(words).collect()).collect();
    let mut problems = Vec::new();
    for Page { name, text } in pages {
        let words = words(&text.lines().map(without_code).collect::<Vec<_>>().join(" "));
        for (at, word) in words.iter().enumerate() {
            let Some(rule) = rules.iter().find(|rule| rule[0].contains(word)) else { continue };
            let end = words.len().min(at + CONTEXT_WORDS + 1);
            let context = &words[at.saturating_sub(CONTEXT_WORDS)..end];
            if !context.iter().any(|near| rule[2].contains(near)) {
                let (context, better) = (context.join(" "), rule[1].join(" "));
                problems.push(format!("{name}: \"{word}\" in \"{context}\": write {better}"));
            }
        }
    }
    assert_none(&problems);
}

/// Words in lower case. A flag, an identifier or a UUID is one word.
fn words(text: &str) -> Vec<String> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Every string value of a JSON document, named by its path.
fn strings(name: String, value: Value) -> Vec<Page> {
    match value {
        Value::String(text) => vec![Page { name, text }],
        Value::Array(items) => {
            items.into_iter().flat_map(|item| strings(name.clone(), item)).collect()
        }
        Value::Object(fields) => fields
            .into_iter()
            .flat_map(|(key, item)| strings(format!("{name} {key}"), item))
            .collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}
