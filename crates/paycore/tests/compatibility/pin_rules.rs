//! What the comparison of surfaces allows and what it refuses.

use crate::pins::Surface;

const RELEASED: &str = "\
pay: requires --to
pay --from
pay --limit: integer; requires at least 1; requires at most 10
pay --to: string
";

fn breaks_after(old: &str, new: &str) -> Vec<String> {
    assert!(RELEASED.contains(old));
    Surface::parse(&RELEASED.replace(old, new)).breaks(&Surface::parse(RELEASED))
}

#[test]
fn a_file_is_written_as_it_was_read() {
    assert_eq!(Surface::parse(RELEASED).to_string(), RELEASED);
}

#[test]
fn additions_and_looser_restrictions_pass() {
    for (old, new) in [
        ("string", "string; short -t"),
        ("string", "string\nrefund: requires --charge"),
        ("string", "string; excludes pay --card\npay --card: excludes pay --to"),
        (": requires --to", ""),
        ("at most 10", "at most 11"),
        ("at least 1", "at least 0"),
    ] {
        assert_eq!(breaks_after(old, new), [""; 0], "{old} -> {new}");
    }
}

#[test]
fn removals_changes_and_new_restrictions_fail() {
    for (old, new, message) in [
        ("pay --from\n", "", "`pay --from` is gone"),
        ("string", "integer", "`pay --to` has lost `string`; it now has `integer`"),
        ("requires --to", "requires --to; requires --from", "`pay` now requires --from"),
        ("string", "string; excludes pay --from", "`pay --to` now excludes pay --from"),
        ("at most 10", "at most 9", "`pay --limit` now requires at most 9"),
        ("at least 1", "at least 2", "`pay --limit` now requires at least 2"),
    ] {
        assert_eq!(breaks_after(old, new), [message]);
    }
}
