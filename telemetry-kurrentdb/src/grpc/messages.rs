//! The protobuf messages for `Streams/Read`, with only the fields needed to read one event. Decoding skips the rest.

use prost::Message;

#[derive(Message)]
pub(super) struct ReadRequest {
    #[prost(message, required, tag = "1")]
    options: Options,
}

impl ReadRequest {
    /// Creates a request for the stream's first event.
    pub(super) fn first_event_of(stream: &str) -> Self {
        let identifier = StreamIdentifier { name: stream.into() };
        let stream = StreamOptions { identifier, start: Empty {} };

        Self { options: Options { stream, count: 1, no_filter: Empty {}, uuids: UuidOption { as_text: Empty {} } } }
    }
}

/// The read options. A node rejects the request if any of these fields is missing.
#[derive(Message)]
struct Options {
    #[prost(message, required, tag = "1")]
    stream: StreamOptions,
    #[prost(uint64, tag = "5")]
    count: u64,
    #[prost(message, required, tag = "8")]
    no_filter: Empty,
    #[prost(message, required, tag = "9")]
    uuids: UuidOption,
}

#[derive(Message)]
struct StreamOptions {
    #[prost(message, required, tag = "1")]
    identifier: StreamIdentifier,
    #[prost(message, required, tag = "3")]
    start: Empty,
}

#[derive(Message)]
struct StreamIdentifier {
    #[prost(bytes = "vec", tag = "3")]
    name: Vec<u8>,
}

#[derive(Message)]
struct UuidOption {
    #[prost(message, required, tag = "2")]
    as_text: Empty,
}

/// A marker message: only its presence matters.
#[derive(Message)]
pub(super) struct Empty {}

/// A protobuf `oneof`: either the event or a "stream not found" marker.
#[derive(Message)]
pub(super) struct ReadResponse {
    #[prost(message, optional, tag = "1")]
    event: Option<ReadEvent>,
    #[prost(message, optional, tag = "4")]
    pub(super) stream_not_found: Option<Empty>,
}

impl ReadResponse {
    pub(super) fn into_data(self) -> Option<Vec<u8>> {
        Some(self.event?.recorded?.data)
    }
}

#[derive(Message)]
struct ReadEvent {
    #[prost(message, optional, tag = "1")]
    recorded: Option<RecordedEvent>,
}

#[derive(Message)]
struct RecordedEvent {
    #[prost(bytes = "vec", tag = "8")]
    data: Vec<u8>,
}
