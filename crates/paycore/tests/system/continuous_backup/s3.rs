//! A real S3 server on loopback: `SeaweedFS`.

use std::fs::File;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::json;

use super::{Running, lose_everything};
use crate::support::{free, until};

const PORTS: [&str; 8] = [
    "s3.port",
    "s3.port.grpc",
    "master.port",
    "master.port.grpc",
    "volume.port",
    "volume.port.grpc",
    "filer.port",
    "filer.port.grpc",
];

fn start(home: &Path, addresses: &[String; 8]) -> Running {
    let log = File::options().create(true).append(true).open(home.join("weed.log")).unwrap();
    let mut weed = Command::new("weed");
    weed.args([
        "server",
        "-dir=.",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-master.telemetry=false",
    ]);
    weed.args(["-master.volumeSizeLimitMB=64", "-volume.max=64", "-volume.minFreeSpace=0"]);
    weed.args(["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"]);
    for (flag, address) in PORTS.iter().zip(addresses) {
        weed.arg(format!("-{flag}={}", address.rsplit(':').next().unwrap()));
    }
    weed.current_dir(home).env("HOME", home).stdin(Stdio::null());
    let weed = Running(weed.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap());
    // A request that arrives while it starts can wait for minutes.
    until("it listens", || TcpStream::connect(&addresses[0]).ok());
    weed
}

/// Starts a server with the bucket `backups`. The first address is that of S3.
pub(super) fn start_with_bucket(home: &Path) -> (Running, [String; 8]) {
    let credentials = json!([{ "accessKey": "backup", "secretKey": "not-a-secret" }]);
    let user = json!({ "name": "backup", "credentials": credentials, "actions": ["Admin"] });
    std::fs::write(home.join("s3.json"), json!({ "identities": [user] }).to_string()).unwrap();
    let addresses = PORTS.map(|_| free());
    let weed = start(home, &addresses);
    let filer = &addresses[6];
    until("the bucket exists", || {
        crate::support::ask(filer, "POST /buckets/backups/ HTTP/1.1\r\nContent-Length: 0\r\n", "")
            .filter(|(status, _)| *status < 300)
    });
    (weed, addresses)
}

pub(super) fn environment(endpoint: &str) -> [(&str, &str); 4] {
    [
        ("AWS_ACCESS_KEY_ID", "backup"),
        ("AWS_SECRET_ACCESS_KEY", "not-a-secret"),
        ("AWS_ENDPOINT", endpoint),
        ("AWS_ALLOW_HTTP", "true"),
    ]
}

#[test]
#[ignore = "needs SeaweedFS's `weed`; run by `make full`"]
fn a_bucket_has_what_was_acknowledged_seconds_before_all_disks_were_lost() {
    let home = tempfile::tempdir().unwrap();
    let (weed, addresses) = start_with_bucket(home.path());
    let (mut weed, endpoint) = (Some(weed), format!("http://{}", addresses[0]));
    lose_everything("s3://backups/prod", &environment(&endpoint), |meanwhile| {
        drop(weed.take());
        meanwhile();
        weed = Some(start(home.path(), &addresses));
    });
}
