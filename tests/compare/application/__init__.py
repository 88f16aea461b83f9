"""Compares the check `application` with real programs."""
