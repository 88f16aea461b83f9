cluster:
  nodes:
  - {count: 2}
  autoscaled: true
