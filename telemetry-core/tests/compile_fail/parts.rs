//! Providers and sinks that can't be used.

use telemetry_core::{
    Builder, Channel, CollectError, Context, DeliverError, Delivery, Local, LocalSink, OpenError, Provider, Receipt,
    Remote, RemoteSink, Section, Setting, Sink, SinkContext, Sinks, register_counters, register_provider,
    register_sink,
};

/// Graphics processors.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Cards {
    /// The number of devices.
    count: u64,
}

// Only counter sections can be registered as counters.
static CARDS: Cards = Cards { count: 0 };
register_counters!(CARDS);

// Values can only be registered for a section.
struct NoSection;

fn with_values(telemetry: Builder) -> Builder {
    telemetry.values(|| Ok(NoSection))
}

// A registered provider must implement `Provider`.
#[derive(Default)]
struct NoProvider;
register_provider!(NoProvider);

// A registered provider needs `Default`.
struct WithoutDefault;
register_provider!(WithoutDefault);

struct Token(String);

impl Setting for Token {
    type Reader = Sinks;
}

impl Provider for WithoutDefault {
    type Section = Cards;

    async fn collect(&self, cx: &Context) -> Result<Cards, CollectError> {
        // A provider can't read a sink's settings.
        let token = cx.setting::<Token>();
        Ok(Cards { count: token.map_or(0, |token| token.0.len() as u64) })
    }
}

// A registered sink must implement `Sink`.
struct NoSink;
register_sink!(NoSink);

// A sink is local or remote, and not both. A remote sink needs a destination.
struct Both;

impl Sink for Both {
    type Channel = Local;

    fn open(_cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        Ok(Some(Self))
    }
}

impl LocalSink for Both {
    async fn deliver(&mut self, _delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new("logged"))
    }
}

impl RemoteSink for Both {
    async fn deliver(&mut self, _delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        Ok(Receipt::new("sent"))
    }
}

// Other crates can't add a channel besides `Local` and `Remote`.
enum Secret {}

impl Channel for Secret {
    type Payload = String;
}

fn main() {}
