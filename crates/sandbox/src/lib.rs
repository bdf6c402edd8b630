//! Plays abnormal payment scenarios against a merchant's webhook receiver.
