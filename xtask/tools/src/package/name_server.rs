//! A minimal DNS server, so that the image tests can resolve a host name in the container's isolated network.

use std::net::{Ipv4Addr, UdpSocket};
use std::thread;

use anyhow::Result;

const DNS_HEADER_LEN: usize = 12;
/// The end of a DNS question for an IPv4 address: type A, class IN.
const A_QUERY_SUFFIX: [u8; 4] = [0, 1, 0, 1];
/// The start of a DNS answer: a pointer to the queried name, type A, class IN, a 60 s TTL, and the address length.
const A_RECORD_PREFIX: [u8; 12] = [0xc0, 0x0c, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4];

/// Starts a name server on 127.0.0.1:53 that resolves each name to 127.0.0.1. It runs until this program ends.
pub(super) fn start_name_server() -> Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 53))?;
    thread::Builder::new().spawn(move || serve_dns(&socket))?;
    Ok(())
}

fn serve_dns(socket: &UdpSocket) {
    let mut query = [0; 512];
    while let Ok((length, from)) = socket.recv_from(&mut query) {
        if let Some(response) = query.get(..length).and_then(respond) {
            let _ = socket.send_to(&response, from);
        }
    }
}

/// Builds a DNS response that echoes the question and, for an A query, adds 127.0.0.1.
fn respond(query: &[u8]) -> Option<Vec<u8>> {
    let name = query.get(DNS_HEADER_LEN..)?.iter().position(|length| *length == 0)?;
    let question = query.get(DNS_HEADER_LEN..DNS_HEADER_LEN + name + 1 + A_QUERY_SUFFIX.len())?;
    let wants_ipv4 = question.ends_with(&A_QUERY_SUFFIX);

    let header = [0x81, 0x80, 0, 1, 0, u8::from(wants_ipv4), 0, 0, 0, 0];
    let mut response = [query.get(..2)?, &header, question].concat();
    if wants_ipv4 {
        response.extend(A_RECORD_PREFIX.into_iter().chain(Ipv4Addr::LOCALHOST.octets()));
    }
    Some(response)
}
