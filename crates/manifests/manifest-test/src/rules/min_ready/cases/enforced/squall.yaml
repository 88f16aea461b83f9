enforce: [min-ready]
