"""Measures the reliability and the cost of sweeps."""
