//! Runs `docs/tutorial.md` as written, in an empty folder. Only the ports differ.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::examples::{STRICT_CURL, checked};
use super::page::{Page, root};
use super::shell;
use crate::support::{BINARY, free};

const PAGE: &str = "docs/tutorial.md";

/// The shell lines of the sections whose heading is wanted. A Python block is saved as the page says.
fn lines(is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let mut lines = Vec::new();
    for section in Page::read(PAGE).text.split("\n## ") {
        if !is_wanted(section.lines().next().unwrap()) {
            continue;
        }
        for block in (Page { name: PAGE.to_owned(), text: section.to_owned() }).split().1 {
            match block.info {
                "sh" => lines.extend(block.lines.into_iter().map(str::to_owned)),
                "python" => {
                    lines.push(format!(
                        "cat > receiver.py <<'END'\n{}\nEND",
                        block.lines.join("\n")
                    ));
                }
                _ => {}
            }
        }
    }
    lines
}

/// A base port at which all of a cluster's ports are free. `first` keeps tests apart, and lies
/// below the ports that [`free`] returns.
fn base_port(first: u16) -> u16 {
    let is_free = |base: &u16| {
        let mut ports = (0..4).chain([100]).chain(300..304).map(|above| base + above);
        ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    let skipped = usize::try_from(std::process::id() % 20).unwrap();
    (first..first + 100).step_by(4).cycle().skip(skipped).take(25).find(is_free).unwrap()
}

fn type_in(lines: &[String], base: u16, before: &str) {
    let script: Vec<_> = lines.iter().map(|line| checked(line)).collect();
    let script = script
        .join("\n")
        .replace("8080", free().rsplit_once(':').unwrap().1)
        .replace("127.0.0.1:7200", &format!("127.0.0.1:{}", base + 100))
        .replace("init --local", &format!("init --local --base-port {base}"));
    let home = tempfile::tempdir().unwrap();
    fs::create_dir(home.path().join("empty")).unwrap();
    shell::run(PAGE, &format!("cd empty\n{before}\n{script}"), home.path(), &[]);
}

#[test]
fn a_tenant_pays_over_tls_within_six_commands() {
    let mut typed = lines(|heading| heading == "A first payment");
    let first = typed.join("\n");
    assert!(typed.len() <= 6 && first.matches("paycore ").count() == typed.len(), "{first}");
    assert!(typed.last().unwrap().starts_with("paycore pay "), "{first}");
    let checks = [
        "paycore config show # shows https://127.0.0.1",
        "paycore keys list # fails with PERMISSION_DENIED",
        "paycore balance acc_shop --context default -e $endpoint # fails with untrusted CA",
        "paycore balance acc_shop --context default -e $endpoint --ca local/certs/ca.pem # shows ¥8.88",
        "paycore local start # shows ready",
        "paycore local stop # shows stopped",
        "paycore balance acc_shop # fails with no connection",
        "paycore local start",
        "paycore balance acc_lin # shows ¥91.12",
    ];
    typed.extend(checks.map(str::to_owned));
    typed.extend(lines(|heading| heading == "Stop the cluster"));
    let base = base_port(8_400);
    type_in(&typed, base, &format!("endpoint=https://127.0.0.1:{base}"));
}

/// `PAYCORE_TEST_PACKAGE`, or else a Debian package of the binary under test, made in `out`.
fn package(out: &Path) -> PathBuf {
    if let Some(package) = std::env::var_os("PAYCORE_TEST_PACKAGE") {
        return package.into();
    }
    let mut pack = Command::new(root().join("deploy/package"));
    let packed =
        pack.env("DPKG_DEB_COMPRESSOR_TYPE", "none").arg(BINARY).arg(out).output().unwrap();
    assert!(packed.status.success(), "{}", String::from_utf8_lossy(&packed.stderr));
    let mut files = fs::read_dir(out).unwrap().map(|file| file.unwrap().path());
    files.find(|file| file.extension().is_some_and(|it| it == "deb")).unwrap()
}

/// Shell lines that install a Debian package under the home folder, and leave no other `paycore` on the path.
fn install(package: &Path) -> String {
    let protos = root().join("crates/wire/proto/paycore/v1");
    let (package, protos) = (package.display(), protos.display());
    // The new root has no other packages, so the dependencies cannot be checked there.
    format!(
        r#"mkdir -p ~/root/etc ~/root/var/lib/dpkg
        dpkg --root="$HOME/root" --force-depends,script-chrootless,not-root --install "{package}"
        PATH=$HOME/root/usr/bin:${{PATH#*:}}
        test "$(command -v paycore)" = "$HOME/root/usr/bin/paycore"
        diff -r ~/root/usr/include/paycore/v1 "{protos}""#
    )
}

#[test]
#[ignore = "needs dpkg-dev, curl, and Python with standardwebhooks and cryptography; run by `make full`"]
fn the_whole_tutorial_runs_from_the_debian_package() {
    let python = std::env::var("PAYCORE_TEST_PYTHON").expect("PAYCORE_TEST_PYTHON is set");
    let out = tempfile::tempdir().unwrap();
    let installed = install(&package(out.path()));
    let before = format!("{installed}\n{STRICT_CURL}\npython3() {{ exec '{python}' \"$@\"; }}");
    type_in(&lines(|_| true), base_port(9_400), &before);
}
