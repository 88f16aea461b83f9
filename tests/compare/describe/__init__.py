"""Compares the speed of `squall why` with that of `kubectl describe`."""
