"""Compares how Squall and kubectl use a kubeconfig."""
