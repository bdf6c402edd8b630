//! Publishes a tenant's events to NATS JetStream.
