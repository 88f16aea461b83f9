"""Comparisons of Squall with other programs. The script `run` starts one of them."""
