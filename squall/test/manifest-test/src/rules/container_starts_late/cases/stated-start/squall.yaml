apps:
  shop:
    containers:
      shop: {role: app, startsIn: 5s}
