name: acme/shop:1
config: {Cmd: [shop]}
files:
- {path: /usr/bin/shop}
