//! The currency table is part of the data format.

use ledger::Currency;

/// The first release decoded by this exact version of `iso_currency`.
#[test]
fn the_currency_table_is_that_of_the_first_release() {
    for number in 0..=u16::MAX {
        let released = iso_currency::Currency::from_numeric(number)
            .and_then(|known| Some((known.code(), u32::from(known.exponent()?))));
        let ours = Currency::from_number(number).ok().filter(|it| !it.is_asset());
        assert_eq!(ours.map(|ours| (ours.code(), ours.exponent())), released, "{number}");
        assert_eq!(released.and_then(|(code, _)| Currency::from_code(code).ok()), ours);
    }
}

#[test]
fn an_assets_number_and_code_determine_each_other() {
    let assets = (0..=u16::MAX).filter_map(|it| Currency::from_number(it).ok());
    let assets: Vec<_> = assets.filter(|it| it.is_asset()).collect();
    assert_eq!(assets.len(), 3 * 26 * 26 * 26 + 7 * 26 * 26);
    assert!(assets.iter().all(|it| Currency::from_code(it.code()) == Ok(*it)));
    let pinned = ["AAA/0", "PTS/0", "GEM/2", "XBT/8"].map(|it| Currency::from_code(it).unwrap());
    assert_eq!(pinned.map(Currency::number), [1_000, 11_652, 40_324, 57_153]);
    assert_eq!(pinned.map(|it| it.display(-150)), ["-150", "-150", "-1.50", "-0.00000150"]);
    for bad in
        ["PTS", "PTS/", "PTS/3", "YAA/3", "pts/0", "PT/0", "PTSS/0", "PTS/00", "P[S/0", "é1/0"]
    {
        assert!(Currency::from_code(bad).is_err(), "{bad}");
    }
}
