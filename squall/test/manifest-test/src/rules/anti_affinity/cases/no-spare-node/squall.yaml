cluster:
  nodes:
  - {count: 2}
