availability:
- workloads: [shop]
  maxDowntime: {drain: 0s}
