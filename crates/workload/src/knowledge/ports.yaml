# The numbers and the names of ports. A match is only a guess.
# `topics.rs` says what each list means.

dataStores:
  source: general knowledge of the servers' defaults
  items: [1433, 1521, 2181, 2379, 3306, 5432, 5672, 6379, 9042, 11211, 27017]
tcp:
  source: general knowledge of the servers' defaults
  items: [22, 25, 53, 389, 1433, 1521, 1883, 2181, 3306, 4222, 5432, 5671, 5672, 6379, 9042, 9092, 11211, 27017]
https:
  source: RFC 9110, section 4.2.2; 8443 is a convention
  items: [443, 8443]
grpc:
  source: convention from gRPC's examples
  items: [50051]
tcpNames:
  source: names of the protocols
  items: [amqp, amqps, dns, kafka, ldap, memcache, memcached, mongo, mongodb, mqtt, mysql, postgres, postgresql,
    redis, smtp, ssh]
httpNames:
  source: naming convention
  items: [http, http1, ws]
httpsNames:
  source: naming convention
  items: [https, ssl, tls, wss]
http2Names:
  source: Kubernetes documentation, "Service", application protocol; Istio documentation, "Protocol Selection"
  items: [h2c, http2]
protocolAnnotations:
  source: annotations of the AWS Load Balancer Controller, ingress-nginx and Traefik
  items: [backend-protocol-version, backend-protocol, serversscheme]
userNames:
  source: naming convention
  items: [http, web]
operationalNames:
  source: naming convention
  items: [debug, exporter, health, healthcheck, healthz, liveness, metric, metrics, monitor, monitoring, pprof, probe,
    probes, prom, prometheus, readiness, stats, telemetry]
