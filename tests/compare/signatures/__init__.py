"""Compares the public crates with those of earlier releases."""
