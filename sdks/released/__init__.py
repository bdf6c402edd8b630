"""Pins of the SDKs' released interfaces. See docs/compatibility.md."""
