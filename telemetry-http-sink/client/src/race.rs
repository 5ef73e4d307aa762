//! Overlapping connection attempts to a host's addresses, as in RFC 8305 ("Happy Eyeballs").
//!
//! Trying one address after the other would mean dividing the time among them, and a distant host with many addresses
//! could then answer on none. Instead, the next attempt starts after a short delay, or as soon as one fails, while the
//! earlier ones continue. With a silent address followed by one that is 700 ms away, the second attempt starts at 250 ms
//! and wins at 950 ms.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

/// The delay between attempts that the RFC recommends.
const MAX_DELAY: Duration = Duration::from_millis(250);

/// Keeps a name with hundreds of silent addresses from using up the program's file descriptors.
const MAX_OPEN_ATTEMPTS: usize = 32;

/// Returns the first connection that `open` establishes. If there is none, the error is that of the first address.
pub(crate) async fn race<T, F>(
    addresses: &[SocketAddr],
    deadline: Instant,
    open: impl Fn(SocketAddr) -> F,
) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    let Some(&first_address) = addresses.first() else {
        return Err(io::Error::other("the host name has no IP address"));
    };

    let delay = delay_between_attempts(addresses.len(), deadline);
    let mut untried = addresses;
    let mut attempts = Vec::new();
    let mut first_error = None;

    loop {
        if let Some((&address, rest)) = untried.split_first() {
            // Give up the newest attempt, because the older ones are closer to an answer from a distant host.
            attempts.truncate(MAX_OPEN_ATTEMPTS - 1);
            attempts.push(Attempt { address, connecting: Box::pin(open(address)) });
            untried = rest;
        }

        let wait_until = if untried.is_empty() { deadline } else { deadline.min(Instant::now() + delay) };
        match timeout_at(wait_until, next_result(&mut attempts)).await {
            Ok((_, Ok(stream))) => return Ok(stream),
            Ok((address, Err(error))) if address == first_address => first_error = Some(error),
            Ok((_, Err(_))) | Err(_) => {}
        }

        let all_have_failed = attempts.is_empty() && untried.is_empty();
        if all_have_failed || Instant::now() >= deadline {
            return Err(first_error.unwrap_or_else(|| io::Error::new(io::ErrorKind::TimedOut, "timed out")));
        }
    }
}

struct Attempt<F> {
    address: SocketAddr,
    connecting: Pin<Box<F>>,
}

/// Returns a delay with which all attempts start in the first third of the time, leaving the rest for later steps.
fn delay_between_attempts(address_count: usize, deadline: Instant) -> Duration {
    let first_third = deadline.saturating_duration_since(Instant::now()) / 3;
    MAX_DELAY.min(first_third / u32::try_from(address_count).unwrap_or(u32::MAX))
}

/// Waits until an attempt ends, and removes it.
async fn next_result<F: Future>(attempts: &mut Vec<Attempt<F>>) -> (SocketAddr, F::Output) {
    poll_fn(|cx| {
        for index in 0..attempts.len() {
            if let Poll::Ready(result) = attempts[index].connecting.as_mut().poll(cx) {
                return Poll::Ready((attempts.remove(index).address, result));
            }
        }
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::pending;
    use std::io::ErrorKind::{ConnectionRefused, TimedOut};
    use std::net::Ipv4Addr;
    use std::rc::Rc;

    use tokio::time::sleep;

    use self::Peer::{Accepts, Refuses, Silent};
    use super::*;

    /// What a simulated address does, and after how many milliseconds.
    #[derive(Clone, Copy)]
    enum Peer {
        Accepts(u64),
        Refuses(u64),
        Silent,
    }

    struct Finish {
        /// The index of the peer that was connected.
        winner: Result<usize, io::ErrorKind>,
        milliseconds: u128,
        max_open_attempts: usize,
    }

    /// Connects to simulated peers within 9 s of a paused clock.
    async fn run(peers: &[Peer]) -> Finish {
        let ports = (0..).take(peers.len());
        let addresses: Vec<_> = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))).collect();

        // Each open attempt holds a clone.
        let sockets = Rc::new(());
        let max_open_attempts = Cell::new(0);
        let open = |address: SocketAddr| {
            let socket = Rc::clone(&sockets);
            max_open_attempts.set(max_open_attempts.get().max(Rc::strong_count(&sockets) - 1));

            let index = usize::from(address.port());
            async move {
                let _socket = socket;
                respond(peers[index]).await.map(|()| index)
            }
        };

        let start = Instant::now();
        let winner = race(&addresses, start + Duration::from_secs(9), open).await.map_err(|error| error.kind());
        Finish { winner, milliseconds: start.elapsed().as_millis(), max_open_attempts: max_open_attempts.get() }
    }

    async fn respond(peer: Peer) -> io::Result<()> {
        let (delay, result) = match peer {
            Accepts(delay) => (delay, Ok(())),
            Refuses(delay) => (delay, Err(ConnectionRefused.into())),
            Silent => pending().await,
        };
        sleep(Duration::from_millis(delay)).await;
        result
    }

    #[tokio::test(start_paused = true)]
    async fn distant_host_is_reached_with_any_number_of_addresses() {
        for count in [1, 16, 1000] {
            let finish = run(&vec![Accepts(700); count]).await;

            assert_eq!(finish.winner, Ok(0), "{count} addresses");
            assert_eq!(finish.milliseconds, 700, "{count} addresses");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn next_address_is_tried_after_250_ms_or_a_refusal() {
        assert_eq!(run(&[Silent, Accepts(20)]).await.milliseconds, 270);
        assert_eq!(run(&[Refuses(10), Accepts(20)]).await.milliseconds, 30);
    }

    #[tokio::test(start_paused = true)]
    async fn last_of_many_silent_addresses_is_tried_in_time_with_few_sockets() {
        let finish = run(&[vec![Silent; 99], vec![Accepts(20)]].concat()).await;

        assert_eq!(finish.winner, Ok(99));
        assert_eq!(finish.milliseconds, 2990);
        assert_eq!(finish.max_open_attempts, MAX_OPEN_ATTEMPTS);
    }

    #[tokio::test(start_paused = true)]
    async fn error_is_that_of_the_first_address() {
        assert_eq!(run(&[Refuses(500), Silent]).await.winner, Err(ConnectionRefused));
        assert_eq!(run(&[Silent, Refuses(10)]).await.winner, Err(TimedOut));
    }

    #[tokio::test(start_paused = true)]
    async fn race_ends_with_the_last_failure_or_at_the_deadline() {
        assert_eq!(run(&[Refuses(500), Refuses(10)]).await.milliseconds, 500);
        assert_eq!(run(&[Silent, Silent]).await.milliseconds, 9000);
    }
}
