"""Compares Squall's controllers with kube-controller-manager."""
