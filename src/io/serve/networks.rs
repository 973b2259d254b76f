//! Networks that every query's client is compared with.

use std::net::IpAddr;

use ipnet::IpNet;

/// Networks as their first and last addresses, because every query is compared with them.
#[derive(Clone, Debug, Default)]
pub(super) struct Networks {
    v4: Vec<(u32, u32)>,
    v6: Vec<(u128, u128)>,
}

impl Networks {
    pub(super) fn new(networks: &[IpNet]) -> Networks {
        let mut ranges = Networks::default();
        for network in IpNet::aggregate(&networks.to_vec()) {
            match network {
                IpNet::V4(network) => ranges.v4.push((network.network().into(), network.broadcast().into())),
                IpNet::V6(network) => ranges.v6.push((network.network().into(), network.broadcast().into())),
            }
        }
        ranges
    }

    #[inline]
    pub(super) fn contains(&self, address: IpAddr) -> bool {
        match address {
            IpAddr::V4(ip) => has(&self.v4, ip.into()),
            IpAddr::V6(ip) => has(&self.v6, ip.into()),
        }
    }
}

/// The ranges are sorted and disjoint. A list with many exceptions has thousands.
#[inline]
fn has<T: Ord + Copy>(ranges: &[(T, T)], address: T) -> bool {
    ranges.get(ranges.partition_point(|(_, last)| *last < address)).is_some_and(|(first, _)| *first <= address)
}
