//! The bench's `report.html`, as a browser renders it.

use std::process::Command;

use crate::cli::Shell;

/// The page's elements, after its script has run.
fn rendered(shell: &Shell, file: &str) -> String {
    let output = Command::new("chromium")
        .args(["--headless", "--disable-gpu", "--no-first-run", "--dump-dom"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .arg("--host-resolver-rules=MAP * ~NOTFOUND")
        .args(rustix::process::geteuid().is_root().then_some("--no-sandbox"))
        .arg(format!("--user-data-dir={}", shell.path("profile").display()))
        .arg(shell.path(file))
        .output()
        .expect("chromium runs");
    let dom = String::from_utf8_lossy(&output.stdout);
    dom.split_once("<script>").expect("the page has a script").0.to_owned()
}

#[test]
#[ignore = "needs chromium; run by `make full`"]
fn a_festival_leads_with_midnight_and_a_search_links_its_trials() {
    let shell = Shell::new();
    let (code, _, err) = shell.run(
        "bench spring-festival --rate 400 --duration 6s --accounts 300 --connections 2 --out run",
    );
    assert_eq!(code, 0, "{err}");
    let page = rendered(&shell, "run/report.html");
    let top = [" a second at midnight", "The leader n", "<h2>Shares paid</h2>", " killed</text>"];
    assert!(top.map(|part| page.find(part).expect(part)).is_sorted(), "{page}");

    let search =
        "bench transfer-single --spawn 1 --rate 3 --duration 1s --accounts 10 --connections 2";
    let (code, _, err) = shell.run(&format!("{search} --find-peak --slo p99<=1us --out peak"));
    assert_eq!(code, 99, "{err}");
    let page = rendered(&shell, "peak/report.html");
    for wanted in ["<strong>No rate", r#"href="rate-3/report.html""#, "<circle", "--out peak"] {
        assert!(page.contains(wanted), "{wanted}: {page}");
    }
    assert!(!page.contains("NaN") && !page.contains("undefined"), "{page}");
}

#[test]
#[ignore = "needs chromium; run by `make full`"]
fn the_report_has_titled_charts_round_ticks_and_readable_units() {
    let shell = Shell::new();
    let bench = "bench envelope-rush --spawn 1 --count 600 --shares 5 --claims 3 --accounts 100 --connections 2";
    for run in ["--out before", "--out run --baseline before"] {
        let (code, _, err) = shell.run(&format!("{bench} {run}"));
        assert_eq!(code, 0, "{err}");
    }
    let page = rendered(&shell, "run/report.html");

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
