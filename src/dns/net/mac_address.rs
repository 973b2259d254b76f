//! MAC addresses and their text forms.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The MAC address of a network interface.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct HardwareAddress(pub [u8; 6]);

impl HardwareAddress {
    /// An address from bytes. `None` for zeros and for multicast addresses, which identify no single device.
    pub fn of_device(bytes: &[u8]) -> Option<HardwareAddress> {
        let address: [u8; 6] = bytes.try_into().ok()?;
        (address != [0; 6] && address[0] & 1 == 0).then_some(HardwareAddress(address))
    }

    /// Whether the address is locally administered (IEEE 802c). Phones randomise it per network, and some change it
    /// periodically.
    pub fn is_random(self) -> bool {
        self.0[0] & 2 != 0
    }
}

impl fmt::Display for HardwareAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, e, g] = self.0;
        write!(f, "{a:02x}:{b:02x}:{c:02x}:{d:02x}:{e:02x}:{g:02x}")
    }
}

impl FromStr for HardwareAddress {
    type Err = ();

    /// Parses `00:00:5e:00:53:01`, also with hyphens (Windows) or without leading zeros (macOS), and `0000.5e00.5301`
    /// (switches).
    fn from_str(text: &str) -> Result<HardwareAddress, ()> {
        let (mark, digits) = if text.contains('.') {
            ('.', 4)
        } else if text.contains('-') {
            ('-', 2)
        } else {
            (':', 2)
        };
        let parts: Vec<&str> = text.split(mark).collect();
        let is_hex =
            |part: &&str| (1..=digits).contains(&part.len()) && part.bytes().all(|digit| digit.is_ascii_hexdigit());
        if parts.len() * digits != 12 || !parts.iter().all(is_hex) {
            return Err(());
        }
        let whole: String = parts.iter().map(|part| format!("{part:0>digits$}")).collect();
        let number = u64::from_str_radix(&whole, 16).map_err(drop)?;
        HardwareAddress::of_device(&number.to_be_bytes()[2..]).ok_or(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mac_address_is_read_as_systems_write_it() {
        for text in ["00:00:5e:00:53:01", "00-00-5E-00-53-01", "0:0:5e:0:53:1", "0000.5e00.5301"] {
            assert_eq!(
                text.parse().map(|address: HardwareAddress| address.to_string()),
                Ok("00:00:5e:00:53:01".into())
            );
        }
        let strange = [
            "",
            "tablet",
            "192.0.2.1",
            "2001:db8::1",
            "1:2:3:4:5",
            "1:2:3:4:5:6:7",
            "00:00:5e:00:53:0g",
            "ff:ff:ff:ff:ff:ff",
        ];
        for text in strange.into_iter().chain(["00:00:00:00:00:00", "01:00:5e:00:00:fb", "::::::", "+1:2:3:4:5:6"]) {
            assert_eq!(text.parse::<HardwareAddress>(), Err(()), "{text}");
        }
        let is_random = |text: &str| text.parse::<HardwareAddress>().expect(text).is_random();
        assert!(is_random("d2:00:00:00:00:01") && !is_random("00:00:5e:00:53:01"));
    }
}
