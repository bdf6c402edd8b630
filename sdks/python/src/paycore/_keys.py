"""Idempotency keys."""

import secrets
import time
import uuid

KEY_BYTES_MAX = 255


def new_idempotency_key() -> str:
    """A UUIDv7. Store it before you send, and the payment can be retried after your program restarts."""
    milliseconds = time.time_ns() // 1_000_000
    version, variant = 7, 0b10
    high = milliseconds << 16 | version << 12 | secrets.randbits(12)
    return str(uuid.UUID(int=high << 64 | variant << 62 | secrets.randbits(62)))


def quote_key(key: str) -> str:
    """A key as the quoted string of the `Idempotency-Key` header."""
    if not 1 <= len(key.encode()) <= KEY_BYTES_MAX:
        raise ValueError(f"idempotency_key: {key!r} has {len(key.encode())} bytes; use 1 to {KEY_BYTES_MAX}")
    return '"' + key.replace("\\", "\\\\").replace('"', '\\"') + '"'
