cluster:
  nodes:
  - {count: 2, allocatable: {cpu: 8}, free: {cpu: 2}}
