cluster:
  nodes:
  - {count: 2, allocatable: {cpu: 3}}
