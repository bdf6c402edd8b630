//! The text of a topology file.

use std::collections::BTreeMap;
use std::fmt;

/// The settings that every topology has. It displays as TOML, to which callers append their own
/// sections.
#[derive(Debug)]
pub struct Topology {
    pub name: &'static str,
    pub shards: u16,
    /// `None` gives each shard a group of its own, and suits releases that do not know the key.
    pub groups: Option<u16>,
    /// gRPC addresses by node id.
    pub nodes: BTreeMap<u64, String>,
    pub gateways: Vec<Gateway>,
}

#[derive(Debug)]
pub struct Gateway {
    pub grpc: String,
    pub http: Option<String>,
}

impl fmt::Display for Topology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "name = \"{}\"\nshards = {}", self.name, self.shards)?;
        if let Some(groups) = self.groups {
            writeln!(f, "groups = {groups}")?;
        }
        for (id, address) in &self.nodes {
            f.write_str(&node_section(*id, address))?;
        }
        for Gateway { grpc, http } in &self.gateways {
            writeln!(f, "\n[[gateways]]\ngrpc = \"{grpc}\"")?;
            if let Some(http) = http {
                writeln!(f, "http = \"{http}\"")?;
            }
        }
        Ok(())
    }
}

/// The section that names a node.
pub fn node_section(id: u64, address: &str) -> String {
    format!("\n[[nodes]]\nid = {id}\ngrpc = \"{address}\"\n")
}
