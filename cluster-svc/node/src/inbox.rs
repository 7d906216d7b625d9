//! How a part of the node sends events to the node's task without knowing that task's other inputs.

use std::pin::Pin;
use std::sync::Arc;

use tokio::sync::mpsc;

type Sending = Pin<Box<dyn Future<Output = bool> + Send>>;

/// The sending end of a bounded queue, narrowed to events of type `E`. Events keep their order
/// relative to everything else in that queue.
pub(crate) struct Inbox<E>(Arc<dyn Fn(E) -> Sending + Send + Sync>);

impl<E: 'static> Inbox<E> {
    /// `wrap` turns an event into an item of `queue`.
    pub(crate) fn new<T: Send + 'static>(queue: mpsc::Sender<T>, wrap: fn(E) -> T) -> Inbox<E> {
        Inbox(Arc::new(move |event| {
            let queue = queue.clone();
            let item = wrap(event);
            Box::pin(async move { queue.send(item).await.is_ok() })
        }))
    }

    /// Waits until the queue has room. Returns false if the node has stopped.
    pub(crate) async fn send(&self, event: E) -> bool {
        (self.0)(event).await
    }
}

impl<E> Clone for Inbox<E> {
    fn clone(&self) -> Inbox<E> {
        Inbox(Arc::clone(&self.0))
    }
}
