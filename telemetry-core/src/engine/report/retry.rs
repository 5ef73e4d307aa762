//! The retry policy for failed delivery attempts.

use std::time::Duration;

use crate::{DeliverError, Identifier};

/// All attempts and their delays must fit within the schedule's `MAX_REPORT_DURATION`.
const MAX_ATTEMPTS: u32 = 3;

const MIN_WAIT: Duration = Duration::from_secs(1);
const MAX_FIRST_WAIT: Duration = Duration::from_secs(8);
const MAX_LATER_WAIT: Duration = Duration::from_secs(30);

/// The engine gives up if a receiver's `Retry-After` exceeds this.
const MAX_RETRY_AFTER: Duration = Duration::from_mins(5);

/// Returns the delay before the next attempt, or `None` to give up. Attempts are numbered from 1.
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

/// Returns a jittered delay, so that a fleet doesn't retry in lockstep.
fn random_wait(attempt: u32, key: Identifier) -> Duration {
    // The idempotency key is already random. Each attempt uses the next 16 of its 128 bits.
    let bits = u16::try_from(key.bits().rotate_right(16 * attempt) & 0xffff).unwrap_or(0);
    let fraction = f64::from(bits) / f64::from(u16::MAX);

    let max_wait = if attempt == 1 { MAX_FIRST_WAIT } else { MAX_LATER_WAIT };
    MIN_WAIT + (max_wait - MIN_WAIT).mul_f64(fraction)
}
