//! A file is paid in the currency and with the decimal mark that it means.

use super::{IMPORT, MAP, Workspace};

#[test]
fn a_row_in_another_currency_is_not_paid() {
    let home = Workspace::start();
    home.write("in.csv", "from,to,amount,Currency\nfirm,a,10,cny\nfirm,b,11,USD\nfirm,c,5,\n");
    let (code, out, err) = home.0.run(IMPORT);
    assert!(code != 0 && format!("{out}{err}").contains("`USD`, not CNY"), "{code}: {out}{err}");
    home.write("in.csv", "from,to,amount,币种\nfirm,a,10,人民币\nfirm,c,5,\n");
    assert_eq!(home.import(""), [1_500, 0]);
}

#[test]
fn three_digits_after_a_point_need_the_decimal_mark() {
    let home = Workspace::start();
    home.write("map.toml", MAP.replace("CNY", "KWD"));
    home.write("in.csv", "from;to;amount\nfirm;a;1.234\n");
    home.fails(IMPORT, 2, &["--decimal comma to read 1234"]);
    assert_eq!(home.import("--decimal comma"), [1_234_000, 0]);
}
