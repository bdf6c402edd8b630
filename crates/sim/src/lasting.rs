//! Faults that stay in force, but spare a healthy majority that reaches the gateway. Payments must
//! complete meanwhile.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::draw::Draw;
use crate::faults::Fault;
use crate::rng::Rng;

/// How long a payment may take, from its first attempt.
pub(crate) const PAYMENT_MAX: Duration = Duration::from_secs(10);

/// The one-way links among three nodes, in the order of the bits of [`Lasting::Cuts`]. Each is followed by its reverse.
pub(crate) const LINKS: [(u64, u64); 6] = [(1, 2), (2, 1), (1, 3), (3, 1), (2, 3), (3, 2)];

/// A lasting fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasting {
    /// Some one-way links among three nodes are cut, a bit for each.
    Cuts(u8),
    /// The leader dies while only a drained node has its newest entries.
    Drained,
    /// The seed chooses a healthy majority, and any faults of the other nodes and their links.
    Minority,
}

impl Lasting {
    /// Every set of cuts that leaves two nodes connected in both directions.
    pub fn all_cuts() -> impl Iterator<Item = Self> {
        (1..64_u8)
            .filter(|cuts| [0b11, 0b1100, 0b11_0000].iter().any(|pair| cuts & pair == 0))
            .map(Self::Cuts)
    }

    /// A draw for this fault, in which every node is a voter of every group.
    ///
    /// # Panics
    /// Never: the line is well formed.
    #[must_use]
    pub fn draw(self) -> Draw {
        let (nodes, shards) = if self == Self::Minority { (5, 4) } else { (3, 3) };
        let line = format!(
            "nodes={nodes} shards={shards} replicas={nodes} clients=4 gateways=1 sessions=4 lasting={self} harm=24000 work= faults="
        );
        line.parse().expect("the line is well formed")
    }

    /// A draw in which the seed's fault begins during a split or a merge, and lasts through more.
    #[must_use]
    pub fn while_regrouping(seed: u64) -> Draw {
        let mut rng = Rng::of(seed, "lasting");
        let cuts = rng.pick(&Vec::from_iter(Self::all_cuts())).filter(|_| rng.happens(600));
        let mut draw = cuts.unwrap_or(Self::Minority).draw();
        draw.shards = 4;
        draw.groups = rng.pick(&[Some(1), Some(2), Some(3), None, None]).flatten();
        draw.faults.insert(Fault::Regroup);
        draw
    }
}

impl fmt::Display for Lasting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cuts(cuts) => write!(f, "{cuts:06b}"),
            Self::Drained => f.write_str("drained"),
            Self::Minority => f.write_str("minority"),
        }
    }
}

impl FromStr for Lasting {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut all = Self::all_cuts().chain([Self::Drained, Self::Minority]);
        all.find(|lasting| lasting.to_string() == text).ok_or_else(|| {
            "use minority, drained, or six bits that leave two nodes connected".to_owned()
        })
    }
}
