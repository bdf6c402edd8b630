//! `paycore demo` as a cluster: one process with three replicas, a gateway and a bank.

use std::process::Stdio;

use super::{Builder, Cluster, until};

impl Builder {
    /// Starts `paycore demo FLAGS`, which makes its own topology. Its output is the log `demo`.
    pub(crate) fn start_demo(self, flags: &str) -> Cluster {
        let mut cluster = self.build();
        std::fs::remove_file(cluster.topology()).unwrap();
        cluster.addresses.clear();
        cluster.restart_demo(flags);
        cluster
    }
}

impl Cluster {
    /// Kills the gateway or the demo that runs, and starts a demo in the same directory, on new ports.
    pub(crate) fn restart_demo(&mut self, flags: &str) {
        if let Some(mut old) = self.gateway.take() {
            old.kill().unwrap();
            old.wait().unwrap();
        }
        let log = std::fs::File::create(self.home.path().join("demo.log")).unwrap();
        let mut demo = self.process();
        demo.args(["demo", "--random-ports"]).args(flags.split_whitespace());
        demo.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        self.gateway = Some(demo.spawn().unwrap());
        until("the demo starts", || {
            self.assert_demo_runs();
            self.log_of("demo").find("Ctrl-C")
        });
        self.endpoint = self.demo_address("--endpoint");
        self.http = self.demo_address("API docs");
    }

    /// The host and port of the URL that the demo prints after `label`.
    pub(crate) fn demo_address(&self, label: &str) -> String {
        let screen = self.log_of("demo");
        let (_, rest) = screen.split_once(&format!("{label} http://")).unwrap();
        rest.split(['/', ' ', '\n']).next().unwrap().to_owned()
    }

    pub(crate) fn assert_demo_runs(&mut self) {
        let ended = self.gateway.as_mut().unwrap().try_wait().unwrap();
        assert_eq!(ended, None, "the demo ended: {}", self.log_of("demo"));
    }
}
