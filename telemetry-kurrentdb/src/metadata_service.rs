//! Detects cloud metadata services.
//!
//! They hand out the machine's credentials to any client, so a wrong or forged node URL must never reach one.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use url::{Host, Url};

const NAMES: [&str; 6] = [
    "metadata", "metadata.google.internal", "metadata.goog", "metadata.azure.internal", "instance-data",
    "instance-data.ec2.internal",
];

/// The metadata addresses of Alibaba, Oracle and Azure. Other clouds use link-local addresses.
const IPV4_ADDRESSES: [Ipv4Addr; 3] =
    [Ipv4Addr::new(100, 100, 100, 200), Ipv4Addr::new(192, 0, 0, 192), Ipv4Addr::new(168, 63, 129, 16)];

/// The link-local address of `host.containers.internal` in rootless Podman, which leads to the container's host.
const PODMAN_HOST: Ipv4Addr = Ipv4Addr::new(169, 254, 1, 2);

/// The IPv6 metadata addresses of AWS and Google Cloud.
const IPV6_ADDRESSES: [Ipv6Addr; 2] =
    [Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254), Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)];

/// Prefixes of IPv6 addresses whose last four bytes are an IPv4 address: mapped, compatible, translated and NAT64.
const IPV4_PREFIXES: [[u16; 6]; 4] =
    [[0, 0, 0, 0, 0, 0xffff], [0; 6], [0, 0, 0, 0, 0xffff, 0], [0x64, 0xff9b, 0, 0, 0, 0]];

/// Returns `true` if the URL's host is a metadata service. Callers must also check the addresses it resolves to.
pub(crate) fn is_service_url(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => is_service_name(name),
        Some(Host::Ipv4(address)) => is_service_address(address.into()),
        Some(Host::Ipv6(address)) => is_service_address(address.into()),
        None => false,
    }
}

/// Returns `true` if the address may belong to a metadata service, including IPv4 addresses embedded in IPv6.
pub(crate) fn is_service_address(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(PODMAN_HOST) => false,
        IpAddr::V4(address) => address.is_link_local() || IPV4_ADDRESSES.contains(&address),
        IpAddr::V6(address) => {
            address.is_unicast_link_local()
                || IPV6_ADDRESSES.contains(&address)
                || embedded_ipv4(address).is_some_and(|address| is_service_address(address.into()))
        }
    }
}

fn is_service_name(name: &str) -> bool {
    NAMES.iter().any(|known| name.trim_end_matches('.').eq_ignore_ascii_case(known))
}

fn embedded_ipv4(address: Ipv6Addr) -> Option<Ipv4Addr> {
    let (high, low) = match address.segments() {
        // The IPv4 address follows the prefix in 6to4 (`2002::/16`), and comes last in local NAT64 (`64:ff9b:1::/48`).
        [0x2002, high, low, ..] | [0x64, 0xff9b, 1, .., high, low] => (high, low),
        [prefix @ .., high, low] if IPV4_PREFIXES.contains(&prefix) => (high, low),
        _ => return None,
    };

    Some(Ipv4Addr::from_bits((u32::from(high) << 16) | u32::from(low)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_service(address: &str, expected: bool) {
        assert_eq!(is_service_address(address.parse().unwrap()), expected, "{address}");
    }

    #[test]
    fn metadata_service_addresses_are_detected() {
        for address in ["169.254.169.254", "169.254.0.0", "169.254.255.255", "100.100.100.200", "168.63.129.16"] {
            check_service(address, true);
        }
        for address in ["fe80::1", "febf::1", "fd00:ec2::254", "fd20:ce::254"] {
            check_service(address, true);
        }
        for address in ["::ffff:169.254.169.254", "::169.254.169.254", "64:ff9b::169.254.169.254", "::ffff:6464:64c8"] {
            check_service(address, true);
        }
        for address in ["64:ff9b:1::a9fe:a9fe", "2002:a9fe:a9fe::", "2002:a9fe:a9fe::1", "::ffff:0:a9fe:a9fe"] {
            check_service(address, true);
        }
        assert!(is_service_name("Metadata.azure.internal."));
    }

    #[test]
    fn ordinary_addresses_are_not_mistaken_for_metadata_services() {
        for address in ["127.0.0.1", "169.253.1.1", "169.255.1.1", "10.0.0.1", "192.168.1.1", "100.100.100.201"] {
            check_service(address, false);
        }
        for address in ["::1", "::ffff:127.0.0.1", "fec0::1", "fd00:ec2::255", "2001:db8::a9fe:a9fe", "2002:a00:1::"] {
            check_service(address, false);
        }
    }

    #[test]
    fn podman_host_is_the_only_link_local_address_allowed() {
        check_service("169.254.1.2", false);
        check_service("169.254.1.1", true);
        check_service("169.254.1.3", true);
    }
}
