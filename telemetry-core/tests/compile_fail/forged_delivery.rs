//! Only the core can construct a `Delivery`.

use telemetry_core::{Channel, Delivery, Remote};

fn forge(payload: <Remote as Channel>::Payload) -> Delivery<Remote> {
    Delivery { payload }
}

fn main() {}
