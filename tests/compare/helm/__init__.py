"""Compares predicted and swept upgrades with those of Helm."""
