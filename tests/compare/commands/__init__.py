"""Compares `ctl` with kubectl on generated commands."""
