"""Squall clusters for tests: start a cluster, inject faults, and diagnose stuck objects."""

from .client import Client, Failed, program
from .cluster import Cluster

__all__ = ["Client", "Cluster", "Failed", "program"]
