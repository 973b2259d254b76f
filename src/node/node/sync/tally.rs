//! The members that serve one version, as a bitmap that nodes can merge.

use std::net::SocketAddr;

use grapevine_replication::Digest;

use crate::node::wire::Serving;

/// The members that are known to serve one version.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    pub(super) root: Digest,
    /// The hash of the live members. Nodes with the same hash have the same order.
    pub(super) live: u64,
    /// Their addresses in ascending order, this node's included.
    pub(super) order: Vec<SocketAddr>,
    pub(super) bits: Vec<u8>,
}

impl Tally {
    /// Notes the digest of a member, or that it is unknown.
    pub(super) fn note(&mut self, member: SocketAddr, root: Option<Digest>) {
        if let Ok(index) = self.order.binary_search(&member) {
            self.bits[index / 8] &= !(1 << (index % 8));
            self.bits[index / 8] |= u8::from(root == Some(self.root)) << (index % 8);
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.bits.iter().map(|byte| byte.count_ones() as usize).sum::<usize>() == self.order.len()
    }

    /// The members that only the other tally has, and whether this one has any that the other lacks.
    pub(super) fn compare(&self, theirs: &Serving) -> (Vec<SocketAddr>, bool) {
        let byte_at = |at: usize| match theirs {
            Serving::All => u8::MAX,
            Serving::These(bits) => bits.get(at).copied().unwrap_or(0),
            Serving::Unknown => self.bits[at],
        };
        let (mut news, mut has_more) = (Vec::new(), false);
        for (at, &ours) in self.bits.iter().enumerate().filter(|(at, ours)| byte_at(*at) != **ours) {
            has_more |= ours & !byte_at(at) != 0;
            let bits = (0..8).filter(|bit| (byte_at(at) & !ours) >> bit & 1 == 1);
            news.extend(bits.filter_map(|bit| self.order.get(at * 8 + bit)));
        }
        (news, has_more)
    }
}
