"""Compares `rolling-update` with that of kubectl 1.17."""
