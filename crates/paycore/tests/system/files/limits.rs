//! Size limits, encodings of TOML files, and control characters.

use super::saved::utf16;
use super::{IMPORT, MAP, Workspace};

#[test]
fn a_line_of_a_gigabyte_is_refused_by_every_reader() {
    let home = Workspace::start();
    // Sparse, so it takes no space.
    std::fs::File::create(home.0.home.path().join("huge")).unwrap().set_len(1 << 30).unwrap();
    for (words, exit) in [
        ("import huge --map map.toml", 74),
        ("import map.toml --map huge", 78),
        ("payroll acc_a huge --batch b --total 1 --currency CNY", 74),
        ("multi-transfer --currency CNY --legs huge", 74),
        ("tables publish cards --effective 2100-01-01T00:00:00Z --file huge", 74),
        ("config show --config huge", 78),
        ("cluster status --topology huge", 78),
    ] {
        home.fails(words, exit, &["huge", "the limit of"]);
    }
}

#[test]
fn toml_may_be_utf16_and_errors_have_a_line_and_a_column() {
    let home = Workspace::start();
    home.write("in.csv", "from,to,amount\ntill,ann,5\n");
    home.write("map.toml", utf16(&format!("\u{feff}{MAP}")));
    home.write("settings.toml", utf16("\u{feff}[client]\r\ntimeout_ms = 60000\r\n"));
    assert_eq!(home.import("--config settings.toml"), [500, 0]);
    home.write("map.toml", "\u{feff}\nnamespace = refunds");
    home.fails(IMPORT, 78, &["map.toml:2: column 13"]);
    home.write("map.toml", "payee = { acount = \"{to}\" }\n");
    home.fails(IMPORT, 78, &["map.toml:1: column 11: unknown key `payee.acount`"]);
}

#[test]
fn control_characters_never_reach_the_terminal() {
    let home = Workspace::alone();
    home.open_accounts();
    let raw = "\x1b[2J\x07\u{9b}\u{202e}";
    home.write("id.csv", format!("id,account,amount\n{raw}1,acc_a,1\n"));
    home.write("account.csv", format!("id,account,amount\n1,{raw}a,1\n"));
    home.json(&format!("tenants put 7 --label {raw}"));
    let payroll = |file| format!("payroll acc_firm {file} --batch b --total 1 --currency CNY");
    for words in [payroll("id.csv"), payroll("account.csv"), "directory show".to_owned()] {
        for format in ["table", "json"] {
            let (_, out, err) = home.0.run(&format!("{words} -o {format}"));
            let text = out + &err;
            assert!(
                text.contains("\\u001b[2J")
                    && !text.contains(['\x1b', '\x07', '\u{9b}', '\u{202e}']),
                "{words}: {text:?}"
            );
        }
    }
}
