cluster:
  nodes:
  - {count: 2}
  - {taints: ['dedicated:NoSchedule']}
