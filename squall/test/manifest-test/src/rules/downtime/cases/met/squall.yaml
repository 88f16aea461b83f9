availability:
- workloads: [shop]
  maxDowntime: {drain: 60s}
