//! A cluster's topology file, its addresses and its certificates.

use std::path::{Path, PathBuf};

use tonic::transport::{Certificate, ClientTlsConfig, Identity};

use super::Cluster;

impl Cluster {
    pub(crate) fn topology(&self) -> &Path {
        self.processes.topology()
    }

    /// Adds TOML to the end of the topology. Processes read it when they next start.
    pub(crate) fn append_config(&self, sections: &str) {
        let text = std::fs::read_to_string(self.topology()).unwrap();
        std::fs::write(self.topology(), format!("{text}\n{sections}")).unwrap();
    }

    /// Writes a copy of the topology, with each text replaced, into the cluster's directory.
    pub(crate) fn edit_topology(&self, name: &str, edits: &[(&str, &str)]) -> PathBuf {
        let mut text = std::fs::read_to_string(self.topology()).unwrap();
        for (old, new) in edits {
            assert!(text.contains(old), "the topology has no {old:?}");
            text = text.replace(old, new);
        }
        let path = self.home.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    }

    pub(crate) fn ids(&self) -> Vec<u64> {
        self.addresses.keys().copied().collect()
    }

    pub(crate) fn address(&self, id: u64) -> String {
        self.addresses[&id].clone()
    }

    /// The gRPC and HTTP addresses of all processes.
    pub(crate) fn listeners(&self) -> Vec<String> {
        self.addresses.values().chain([&self.endpoint, &self.http]).cloned().collect()
    }

    /// Adds a node to the topology, to be started later with `--join`. Returns its address.
    pub(crate) fn name_node(&mut self, id: u64) -> String {
        let free = free();
        let text = std::fs::read_to_string(self.topology()).unwrap();
        std::fs::write(self.topology(), text + &launcher::node_section(id, &free)).unwrap();
        self.addresses.insert(id, free.clone());
        self.joining.insert(id);
        free
    }

    pub(crate) fn forget_node(&mut self, id: u64) {
        let address = self.addresses.remove(&id).unwrap();
        let text = std::fs::read_to_string(self.topology()).unwrap();
        let is_its = |table: &&str| {
            table.starts_with("nodes]]") && table.contains(&format!("grpc = \"{address}\""))
        };
        let others = text.split("[[").filter(|table| !is_its(table));
        let others: Vec<&str> = others.collect();
        assert_eq!(others.len() + 1, text.split("[[").count(), "exactly one node is removed");
        std::fs::write(self.topology(), others.join("[[")).unwrap();
    }

    /// Generates a CA and all certificates in a subdirectory of the cluster's.
    pub(crate) fn make_certs(&self, directory: &str) {
        let words = ["config", "certs", "--out", directory, "--topology", "cluster.toml"];
        assert!(self.process().args(words).output().unwrap().status.success());
    }

    /// Reloads the certificates with which the test connects to nodes.
    pub(crate) fn read_certs(&mut self) {
        let read = |name: &str| std::fs::read(self.home.path().join("certs").join(name)).unwrap();
        let identity = Identity::from_pem(read("gateway-1.pem"), read("gateway-1.key"));
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read("ca.pem")));
        self.tls = Some(tls.identity(identity));
    }

    pub(crate) const fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

/// An address that nothing listens on.
pub(crate) fn free() -> String {
    launcher::free_address().unwrap().to_string()
}
