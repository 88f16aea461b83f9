name: acme/shop:1
config: {Cmd: [shop]}
files:
- {path: /usr/bin/shop, capability: 10} # NET_BIND_SERVICE
