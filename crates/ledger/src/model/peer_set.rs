//! A set of shards, which may include the meta group.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerSet(u128);

impl PeerSet {
    /// # Panics
    /// If the number is out of range for a shard.
    pub fn insert(&mut self, peer: u16) {
        let bit = 1_u128.checked_shl(u32::from(peer));
        self.0 |= bit.expect("a cluster has at most 64 shards and the meta group");
    }

    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    #[must_use]
    pub const fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    /// The peers in ascending order.
    pub fn iter(self) -> impl Iterator<Item = u16> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let lowest = rest.trailing_zeros();
            rest &= rest.checked_sub(1)?;
            u16::try_from(lowest).ok()
        })
    }
}

impl FromIterator<u16> for PeerSet {
    fn from_iter<I: IntoIterator<Item = u16>>(peers: I) -> Self {
        let mut set = Self::default();
        peers.into_iter().for_each(|peer| set.insert(peer));
        set
    }
}
