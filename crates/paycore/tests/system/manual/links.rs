//! Links, anchors and example files exist. Links to other sites are not followed.

use super::page::{self, HELP, Page, assert_none, root, without_code};

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut problems = Vec::new();
    for page in page::all() {
        for link in links(&page).iter().filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let own = root().join(&page.name);
            let target = if file.is_empty() { own } else { own.parent().unwrap().join(file) };
            if !target.exists() {
                problems.push(format!("{}: {link}: no such file", page.name));
            } else if !anchor.is_empty()
                && !anchors(&Page::read(target.to_str().unwrap())).iter().any(|one| one == anchor)
            {
                problems.push(format!("{}: {link}: no such heading", page.name));
            }
        }
    }
    assert_none(&problems);
}

#[test]
fn the_contents_list_every_page() {
    let contents = Page::read("docs/SUMMARY.md");
    let mut listed: Vec<_> = links(&contents).iter().map(|link| format!("docs/{link}")).collect();
    listed.push(contents.name);
    let names = page::below("docs").into_iter().map(|page| page.name);
    assert_none(&names.filter(|name| !listed.contains(name)).collect::<Vec<_>>());
}

#[test]
fn every_example_file_exists() {
    let mut problems = Vec::new();
    for page in page::all().iter().chain(HELP.iter()) {
        let words = page.text.split(|c: char| !c.is_alphanumeric() && !"/._-".contains(c));
        for path in words.map(|word| word.trim_end_matches('.')) {
            let is_example = path.starts_with("examples/") || path.starts_with("cluster-config/");
            if is_example && !root().join(path).exists() {
                problems.push(format!("{}: {path}", page.name));
            }
        }
    }
    assert_none(&problems);
}

/// The targets of `[text](target)` and `[label]: target`.
fn links(page: &Page) -> Vec<String> {
    let mut links = Vec::new();
    for line in page.split().0.into_iter().map(without_code) {
        let inline = line.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next());
        let defined = line.strip_prefix('[').and_then(|rest| rest.split_once("]: "));
        links.extend(inline.chain(defined.map(|(_, target)| target)).map(str::to_owned));
    }
    links
}

/// The anchors that GitHub gives to headings. A repeated heading gets a number.
fn anchors(page: &Page) -> Vec<String> {
    let mut anchors = Vec::new();
    for heading in page.split().0.into_iter().filter(|line| line.starts_with('#')) {
        let mut slug = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        slug.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        let numbered = (1..=anchors.len()).map(|number| format!("{slug}-{number}"));
        let mut candidates = std::iter::once(slug.clone()).chain(numbered);
        let anchor = candidates.find(|one| !anchors.contains(one)).unwrap();
        anchors.push(anchor);
    }
    anchors
}
