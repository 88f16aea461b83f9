name: acme/shop:1
config: {Cmd: [shop], User: shop}
files:
- {path: /usr/bin/shop}
- {path: /etc/passwd, text: "shop:x:1000:1000::/:/sbin/nologin\n"}
