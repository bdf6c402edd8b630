"""Real paycore processes on free loopback ports, for the generator and the tests."""
