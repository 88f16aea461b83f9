# The names of proxies, and what each is taken for. A name is only a part of an image's or a container's name.
- {name: caddy, kinds: [reverse], source: name of the project}
- {name: envoy, kinds: [reverse, ingress], source: name of the project}
- {name: haproxy, kinds: [reverse], source: name of the project}
- {name: httpd, kinds: [reverse], source: name of the project}
- {name: nginx, kinds: [reverse], source: name of the project}
- {name: openresty, kinds: [reverse], source: name of the project}
- {name: proxy, kinds: [reverse], source: naming convention}
- {name: traefik, kinds: [reverse, ingress], source: name of the project}
- {name: varnish, kinds: [reverse], source: name of the project}

- {name: contour, kinds: [ingress], source: name of the project}
- {name: ingress, kinds: [ingress], source: naming convention}
- {name: kong, kinds: [ingress], source: name of the project}

- {name: kube-rbac-proxy, kinds: [selfChecking], source: general knowledge}
- {name: oauth-proxy, kinds: [selfChecking], source: general knowledge}
- {name: oauth2-proxy, kinds: [selfChecking], source: general knowledge}

- {name: alloydb, kinds: [database], source: name of the product}
- {name: cloudsql, kinds: [database], source: name of the product}
- {name: dbproxy, kinds: [database], source: naming convention}
- {name: pgbouncer, kinds: [database], source: name of the project}
- {name: pgpool, kinds: [database], source: name of the project}
- {name: proxysql, kinds: [database], source: name of the project}
- {name: sqlproxy, kinds: [database], source: naming convention}
