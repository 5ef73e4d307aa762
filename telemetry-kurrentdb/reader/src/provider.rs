//! What a section implements, and the provider that it registers.

use std::marker::PhantomData;

use telemetry_core::{CollectError, Context, Provider, Section};

use crate::NodeReader;

/// A section whose values come from a node.
pub trait FromNode: Section + Sized {
    /// Reads the section for one report.
    ///
    /// # Errors
    ///
    /// If there is nothing to report. The report omits the section, and the log has the reason.
    fn read(node: NodeReader<'_>) -> impl Future<Output = Result<Self, CollectError>>;
}

/// The provider of a section that implements [`FromNode`].
///
/// If the host supplies the section's values itself, the report has those, and the node is not asked.
#[derive(Debug)]
pub struct NodeProvider<S>(PhantomData<fn() -> S>);

// Deriving this would require `S: Default`.
impl<S> Default for NodeProvider<S> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<S: FromNode> Provider for NodeProvider<S> {
    type Section = S;

    const ASKS_A_SERVER: bool = true;

    async fn collect(&self, cx: &Context) -> Result<S, CollectError> {
        if let Some(supplied) = cx.supplied().await {
            return supplied;
        }

        let node = NodeReader::of::<S>(cx)?;
        S::read(node).await
    }
}
