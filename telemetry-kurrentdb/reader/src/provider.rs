//! The [`FromNode`] trait, and the generic provider for sections that implement it.

use std::marker::PhantomData;

use telemetry_core::{CollectError, Context, Provider, Section};

use crate::NodeReader;

/// A section whose values come from a node.
pub trait FromNode: Section + Sized {
    /// Reads the section from the node. This is called once per report.
    ///
    /// # Errors
    ///
    /// Return an error if there is nothing to report. The section is then omitted, and the reason is logged.
    fn read(node: NodeReader<'_>) -> impl Future<Output = Result<Self, CollectError>>;
}

/// The provider for any section that implements [`FromNode`].
///
/// If the host supplies the section's values itself, they take precedence and the node isn't queried.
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
