cluster:
  nodes:
  - {count: 1}
