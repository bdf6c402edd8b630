//! openraft's watch channel in a simulation.
//!
//! tokio's wakes its receivers in random order. So it only holds the value here, and receivers wait
//! on a [`Notify`], which wakes them in their order of arrival.

use std::sync::Arc;

use openraft_rt::watch::{RecvError, SendError};
use openraft_rt::{OptionalSend, OptionalSync, Watch, WatchReceiver, WatchSender};
use tokio::sync::{Notify, watch};

#[derive(Debug)]
pub struct OrderedWatch;

#[derive(Debug)]
pub struct Sender<T> {
    value: watch::Sender<T>,
    news: Arc<Notify>,
}

#[derive(Debug)]
pub struct Receiver<T> {
    value: watch::Receiver<T>,
    news: Arc<Notify>,
}

impl Watch for OrderedWatch {
    type Sender<T: OptionalSend + OptionalSync> = Sender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = Receiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = watch::Ref<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(first: T) -> (Sender<T>, Receiver<T>) {
        let sender = Sender { value: watch::Sender::new(first), news: Arc::default() };
        let receiver = sender.subscribe();
        (sender, receiver)
    }
}

impl<T: OptionalSend + OptionalSync> WatchSender<OrderedWatch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        self.value.send(value).map_err(|unsent| SendError(unsent.0))?;
        self.news.notify_waiters();
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let is_modified = self.value.send_if_modified(modify);
        if is_modified {
            self.news.notify_waiters();
        }
        is_modified
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.value.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver { value: self.value.subscribe(), news: Arc::clone(&self.news) }
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<OrderedWatch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        while !self.value.borrow_and_update().has_changed() {
            self.value.has_changed().map_err(|_closed| RecvError(()))?;
            self.news.notified().await;
        }
        Ok(())
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.value.borrow()
    }

    fn borrow_and_update(&mut self) -> watch::Ref<'_, T> {
        self.value.borrow_and_update()
    }
}

impl<T> Drop for Sender<T> {
    /// With one thread, the channel is closed before a woken receiver runs.
    fn drop(&mut self) {
        if self.value.sender_count() == 1 {
            self.news.notify_waiters();
        }
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self { value: self.value.clone(), news: Arc::clone(&self.news) }
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self { value: self.value.clone(), news: Arc::clone(&self.news) }
    }
}
