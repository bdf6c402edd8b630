//! The clock that decides when bank days begin and end.

use client::Client;
use ledger::Time;

#[derive(Clone, Debug)]
pub enum Clock {
    Wall,
    /// The test clock of the cluster behind this client.
    Cluster(Box<Client>),
}

impl Clock {
    pub(crate) async fn now(&self) -> Result<Time, client::Error> {
        match self {
            Self::Wall => Ok(Time(runtime::wall_ms())),
            Self::Cluster(client) => Ok(client.clock().await?.time),
        }
    }
}
