#!/bin/sh
# Switches from blue to green. Each command accepts that its work is already done, so a second run finishes the first.
set -e
kubectl apply -f green.yaml
kubectl rollout status deployment/web-green
kubectl patch service web -p '{"spec": {"selector": {"color": "green"}}}'
kubectl delete deployment web-blue --ignore-not-found
