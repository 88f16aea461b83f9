name: acme/shop:1
config: {Cmd: [shop], User: '1000'}
files:
- {path: /usr/bin/shop}
- {path: /etc/passwd, text: "shop:x:1000:1000::/:/sbin/nologin\n"}
