//! The distance to another site, as a lab emulates it: what arrives on a connection is delayed, in
//! order, or dropped.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Sleep;
use wolfden_api::link::LinkQuality;

/// How many messages may be on their way. Further ones are dropped, as by a router whose queue is
/// full.
const MAX_DELAYED: usize = 4096;

/// Passes each message on to a receiver after its delay. Queued messages are still delivered after
/// the line is dropped.
pub(crate) struct DelayLine<T> {
    queue: mpsc::Sender<(Sleep, T)>,
}

impl<T: Send + 'static> DelayLine<T> {
    pub(crate) fn new(receiver: mpsc::Sender<T>) -> DelayLine<T> {
        let (queue, mut delayed) = mpsc::channel::<(Sleep, T)>(MAX_DELAYED);
        tokio::spawn(async move {
            while let Some((arrival, message)) = delayed.recv().await {
                arrival.await;
                if receiver.send(message).await.is_err() {
                    return;
                }
            }
        });
        DelayLine { queue }
    }

    /// Sends a message over a link of this quality. Never waits.
    pub(crate) fn send(&self, message: T, quality: LinkQuality) {
        if let Some(delay_ms) = quality.random_delay_ms(&mut wolfden_os::random::u64) {
            // A sleep counts from its creation, so the delays of consecutive messages do not add
            // up.
            let arrival = tokio::time::sleep(Duration::from_millis(delay_ms));
            drop(self.queue.try_send((arrival, message)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn messages_arrive_in_order_after_one_latency() {
        let (sender, mut receiver) = mpsc::channel(8);
        let line = DelayLine::new(sender);
        (0..3).for_each(|number| {
            line.send(number, LinkQuality { latency_ms: 100, ..LinkQuality::default() })
        });
        tokio::time::sleep(Duration::from_millis(90)).await;
        assert!(receiver.try_recv().is_err());
        tokio::time::sleep(Duration::from_millis(20)).await;
        assert_eq!([(); 3].map(|()| receiver.try_recv().ok()), [Some(0), Some(1), Some(2)]);
    }

    #[tokio::test(start_paused = true)]
    async fn half_of_the_messages_are_lost() {
        let (sender, mut receiver) = mpsc::channel(8);
        let line = DelayLine::new(sender);
        (0..4_000).for_each(|number| {
            line.send(number, LinkQuality { loss_ppm: 500_000, ..LinkQuality::default() })
        });
        drop(line);
        let mut count = 0;
        while receiver.recv().await.is_some() {
            count += 1;
        }
        // The standard deviation is 32.
        assert!((1_700..2_300).contains(&count), "{count}");
    }
}
