"""Compares the simulated nodes and `squall why` with real nodes."""
