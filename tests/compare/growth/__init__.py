"""Measures how the cost of each command grows with the size of its work."""
