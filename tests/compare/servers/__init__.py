"""Compares the predictions of `squall test` with real servers."""
