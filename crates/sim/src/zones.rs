//! The manual's layout of three data centres: which zone each node and gateway is in, and how far apart the zones are.
//!
//! | Zone | Nodes | Gateway |
//! | --- | --- | --- |
//! | `east`, which should lead | 1, 2 | The first |
//! | `west`, which should lead next | 3, 4 | The second |
//! | `remote` | 5 | The third, which is not told its zone |

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

use crate::draw::Draw;
use crate::gateways;
use crate::rng::Rng;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub(crate) enum Zone {
    East,
    West,
    Remote,
}

impl Zone {
    pub(crate) const LEADING: [Self; 2] = [Self::East, Self::West];

    pub(crate) const fn name(self) -> &'static str {
        self.into_str()
    }

    pub(crate) const fn nodes(self) -> &'static [u64] {
        match self {
            Self::East => &[1, 2],
            Self::West => &[3, 4],
            Self::Remote => &[5],
        }
    }

    pub(crate) const fn gateway(self) -> u64 {
        gateways::FIRST.saturating_add(self as u64).saturating_add(1)
    }

    /// The zone of a node or a gateway. Clients are in none, and near all.
    pub(crate) fn of(id: u64) -> Option<Self> {
        Self::iter().find(|zone| zone.nodes().contains(&id) || zone.gateway() == id)
    }

    /// What its gateway is told of the nodes: its own zone first, and then the other leader zone.
    pub(crate) fn distances(self) -> BTreeMap<u64, usize> {
        let near = Self::LEADING.into_iter().filter(|_| self != Self::Remote);
        near.flat_map(|zone| zone.nodes().iter().map(move |id| (*id, usize::from(zone != self))))
            .collect()
    }
}

/// The round trip between each pair of zones, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Zones {
    east_west: u64,
    east_remote: u64,
    west_remote: u64,
}

impl Zones {
    /// A draw in which each zone fails in turn, while payments run and groups are split and merged.
    ///
    /// # Panics
    /// Never: the line is well formed.
    #[must_use]
    pub fn draw(seed: u64) -> Draw {
        let mut rng = Rng::of(seed, "zones");
        let east_west = rng.pick(&[2, 2, 5, 30]).unwrap_or(2);
        let zones =
            Self { east_west, east_remote: rng.between(30, 60), west_remote: rng.between(30, 60) };
        let line = format!(
            "nodes=5 shards=3 replicas=5 clients=4 groups={} gateways=3 sessions=1 zones={zones} harm=75000 \
             work=transfer:3,transaction:2,envelope:1,hold:1,read:1 faults=regroup",
            rng.between(1, 2)
        );
        line.parse().expect("the line is well formed")
    }

    /// What distance adds to one message.
    pub(crate) fn delay(self, from: u64, to: u64) -> Duration {
        let pair = Zone::of(from).zip(Zone::of(to)).map(|(a, b)| (a.min(b), a.max(b)));
        let round_trip_ms = match pair {
            Some((Zone::East, Zone::West)) => self.east_west,
            Some((Zone::East, Zone::Remote)) => self.east_remote,
            Some((Zone::West, Zone::Remote)) => self.west_remote,
            _ => 0,
        };
        Duration::from_micros(round_trip_ms.saturating_mul(500))
    }
}

impl fmt::Display for Zones {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.east_west, self.east_remote, self.west_remote)
    }
}

impl FromStr for Zones {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let numbers: Result<Vec<u64>, _> = text.split('/').map(str::parse).collect();
        let [east_west, east_remote, west_remote] =
            numbers.map_err(drop)?.try_into().map_err(drop)?;
        Ok(Self { east_west, east_remote, west_remote })
    }
}
