cluster:
  storageClasses:
    standard: {volumes: shared, default: true}
