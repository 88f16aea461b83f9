"""Compares the Rollout controller with that of Argo Rollouts."""
