//! When a failed attempt to send is repeated.

use std::time::Duration;

use crate::{DeliverError, Identifier};

const MAX_ATTEMPTS: u32 = 3;

const MIN_WAIT: Duration = Duration::from_secs(1);
const MAX_FIRST_WAIT: Duration = Duration::from_secs(8);
const MAX_LATER_WAIT: Duration = Duration::from_secs(30);

/// A receiver that asks for a longer wait gets no further attempt.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(300);

/// The wait after a failed attempt; `None` if it was the last one. Attempts count from 1.
pub(crate) fn retry_wait(error: &DeliverError, attempt: u32, key: Identifier) -> Option<Duration> {
    if attempt >= MAX_ATTEMPTS {
        return None;
    }

    match error {
        DeliverError::Busy { retry_after: Some(wait), .. } => (*wait <= MAX_RETRY_AFTER).then_some(MIN_WAIT.max(*wait)),
        DeliverError::Unreachable(_) | DeliverError::Unanswered(_) | DeliverError::Busy { .. } => {
            Some(random_wait(attempt, key))
        }
        DeliverError::TooLarge(_) | DeliverError::Gone(_) | DeliverError::Refused(_) => None,
    }
}

/// The wait is random, so that a fleet does not retry at the same time.
fn random_wait(attempt: u32, key: Identifier) -> Duration {
    // The report's key is random already. Each attempt uses the next 16 of its 128 bits, which repeat after eight.
    let bits = u16::try_from(key.bits().rotate_right(16 * attempt) & 0xffff).unwrap_or(0);
    let fraction = f64::from(bits) / f64::from(u16::MAX);

    let longest = if attempt == 1 { MAX_FIRST_WAIT } else { MAX_LATER_WAIT };
    MIN_WAIT + (longest - MIN_WAIT).mul_f64(fraction)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_does_not_overflow_after_the_last_bits_of_the_key() {
        assert_eq!(random_wait(8, Identifier::ZERO), MIN_WAIT);
    }
}
