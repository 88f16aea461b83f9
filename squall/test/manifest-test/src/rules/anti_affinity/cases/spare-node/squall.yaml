cluster:
  nodes:
  - {count: 3}
