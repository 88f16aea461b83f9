"""Measures which changes of one field `squall test` notices."""
