"""Compares the findings of two builds in real repositories."""
