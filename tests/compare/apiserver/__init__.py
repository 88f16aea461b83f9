"""Compares the responses of Squall's apiserver with those of kube-apiserver."""
