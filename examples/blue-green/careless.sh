#!/bin/sh
# Switches from blue to green. It works, but only from the start: a second run fails at its first command.
set -e
kubectl create -f green.yaml
kubectl rollout status deployment/web-green
kubectl patch service web -p '{"spec": {"selector": {"color": "green"}}}'
kubectl delete deployment web-blue
