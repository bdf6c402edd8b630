//! `paycore demo` as a cluster: one process with three replicas, a gateway and a bank.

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
        self.demo = None;
        drop(self.processes.kill(launcher::Role::GATEWAY));
        // The log must not show the addresses of an earlier demo.
        std::fs::write(self.processes.log("demo"), "").unwrap();
        let mut demo = self.process();
        demo.args(["demo", "--random-ports"]).args(flags.split_whitespace());
        self.demo = Some(self.start_beside("demo", demo));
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
        let ended = self.demo.as_mut().unwrap().deaths().first().copied();
        assert_eq!(ended, None, "the demo ended: {}", self.log_of("demo"));
    }
}
