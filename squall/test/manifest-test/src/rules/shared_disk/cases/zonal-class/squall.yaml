cluster:
  storageClasses:
    standard: {volumes: zonal, default: true}
