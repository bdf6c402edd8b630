//! The bench's `report.html`, as a browser renders it.

use std::process::Command;

use crate::cli::Shell;

#[test]
#[ignore = "needs chromium; run by `make full`"]
fn the_report_has_titled_charts_round_ticks_and_readable_units() {
    let shell = Shell::new();
    let bench = "bench envelope-rush --spawn 1 --count 600 --shares 5 --claims 3 --accounts 100 --connections 2";
    for run in ["--out before", "--out run --baseline before"] {
        let (code, _, err) = shell.run(&format!("{bench} {run}"));
        assert_eq!(code, 0, "{err}");
    }
    let output = Command::new("chromium")
        .args(["--headless", "--disable-gpu", "--no-first-run", "--dump-dom"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .arg("--host-resolver-rules=MAP * ~NOTFOUND")
        .args(rustix::process::geteuid().is_root().then_some("--no-sandbox"))
        .arg(format!("--user-data-dir={}", shell.path("profile").display()))
        .arg(shell.path("run/report.html"))
        .output()
        .unwrap();
    let dom = String::from_utf8(output.stdout).unwrap();
    let (page, _) = dom.split_once("<script>").unwrap();

    assert!(page.contains("--out run"), "the script's last line did not run: {page}");
    for wanted in [" ms</td>", ">¥", r#"id="empty">Claims on empty envelopes"#] {
        assert!(page.contains(wanted), "{wanted}: {page}");
    }
    for unwanted in ["µs", "_us", "minor units", "NaN", "undefined"] {
        assert!(!page.contains(unwanted), "{unwanted}: {page}");
    }
    let top = ["<strong>OK", "<svg", "<table"].map(|part| page.find(part).expect(part));
    assert!(top.is_sorted(), "the verdict and a chart come first");
    assert!(page.matches("<svg").count() >= 4);
    assert_eq!(page.matches("</h2><svg").count(), page.matches("<svg").count());
    let ticks: Vec<_> = page.split(r#"class="tick">"#).skip(1).collect();
    assert!(ticks.len() >= 12);
    for tick in ticks {
        let digits = tick.split('<').next().unwrap().replace([',', '.'], "");
        let digits = digits.trim_matches('0');
        assert!(digits.len() <= 1 || ["12", "15", "25"].contains(&digits), "{tick}");
    }
}
