# Behavior of the simulated images. Times are real time in every timing profile.
images:
# In all of the book's servers, Node.js runs as process 1 and installs no signal handler.
- name: luksa/kubia:v1
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  shutdown: ignore
  answer: {status: 200, body: "This is v1 running in pod {pod}\n"}
- name: luksa/kubia:v2
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  shutdown: ignore
  answer: {status: 200, body: "This is v2 running in pod {pod}\n"}
- name: luksa/kubia:v3
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  shutdown: ignore
  answer: {status: 200, body: "This is v3 running in pod {pod}\n"}
  # Serves the first four requests, then fails.
  failAfterRequests: 4
  failure: {status: 500, body: "Some internal error has occurred! This is pod {pod}\n"}
- name: luksa/kubia:v4
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  shutdown: ignore
  answer: {status: 200, body: "This is v4 running in pod {pod}\n"}
- name: luksa/kubia:latest
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  answer: {status: 200, body: "You've hit {pod}\n"}
  shutdown: ignore
  # The book's readiness probe fails until the reader creates this file.
  missingFiles: [/var/ready]
# No other tags exist, so a rollout to any other tag gets stuck.
- {name: "luksa/kubia:*", missing: true}
- name: luksa/kubia-unhealthy:*
  pullTime: 150ms
  startTime: 50ms
  port: 8080
  answer: {status: 200, body: "You've hit {pod}\n"}
  failAfterRequests: 5
  failure: {status: 500, body: "I'm not well. Please restart me!"}
  shutdown: ignore
- name: luksa/batch-job:*
  pullTime: 100ms
  nature: shell
  entrypoint: [sh, -c, 'echo "$(date) Batch job starting"; sleep 120; echo "$(date) Finished succesfully"']
- name: luksa/ssd-monitor:*
  pullTime: 100ms
  nature: shell
  entrypoint: [sh, -c, "while true; do echo 'SSD OK'; sleep 5; done"]
# Well-known images, with any tag.
# The Kubernetes documentation uses this tag to break a rollout.
- {name: "nginx:1.161", missing: true}
- {name: "nginx:*", pullTime: 300ms, startTime: 100ms, port: 80, answer: {status: 200, body: "<!DOCTYPE html><title>Welcome to nginx!</title>\n"}}
- {name: "nginxinc/nginx-unprivileged:*", pullTime: 300ms, startTime: 100ms, port: 8080, answer: {status: 200, body: "<!DOCTYPE html><title>Welcome to nginx!</title>\n"}}
- {name: "httpd:*", pullTime: 300ms, startTime: 100ms, port: 80, answer: {status: 200, body: "<html><body><h1>It works!</h1></body></html>\n"}}
- {name: "caddy:*", pullTime: 300ms, startTime: 100ms, port: 80, answer: {status: 200, body: "Caddy works!\n"}}
- {name: "traefik/whoami:*", pullTime: 200ms, startTime: 50ms, port: 80, answer: {status: 200, body: "Hostname: {pod}\n"}}
- {name: "redis:*", pullTime: 300ms, startTime: 100ms, port: 6379}
- {name: "postgres:*", pullTime: 500ms, startTime: 500ms, port: 5432}
- {name: "mysql:*", pullTime: 500ms, startTime: 1s, port: 3306}
- {name: "mongo:*", pullTime: 500ms, startTime: 300ms, port: 27017}
- {name: "memcached:*", pullTime: 200ms, startTime: 50ms, port: 11211}
- {name: "busybox:*", pullTime: 100ms, nature: shell}
- {name: "alpine:*", pullTime: 100ms, nature: shell}
- {name: "debian:*", pullTime: 200ms, nature: shell}
- {name: "ubuntu:*", pullTime: 200ms, nature: shell}
- {name: "registry.k8s.io/pause:*", pullTime: 50ms, nature: pause}
# Kubernetes' conformance tests use this name for an image that does not exist.
- {name: "webserver:404", missing: true}
- {name: "registry.k8s.io/e2e-test-images/agnhost:*", pullTime: 200ms, startTime: 50ms, nature: agnhost}
- {name: "registry.k8s.io/e2e-test-images/nautilus:*", pullTime: 200ms, startTime: 50ms, port: 80, answer: {status: 200, body: "{\"image\": \"nautilus.jpg\"}\n"}}
- {name: "registry.k8s.io/e2e-test-images/kitten:*", pullTime: 200ms, startTime: 50ms, port: 80, answer: {status: 200, body: "{\"image\": \"kitten.jpg\"}\n"}, volumeFiles: {/data.json: "{\"image\": \"kitten.jpg\"}\n", /etc/os-release: "NAME=\"Alpine Linux\"\n"}}
- {name: "registry.k8s.io/e2e-test-images/busybox:*", pullTime: 100ms, nature: shell}
- {name: "registry.k8s.io/e2e-test-images/nginx:*", pullTime: 200ms, startTime: 50ms, port: 80, answer: {status: 200, body: "<!DOCTYPE html><title>Welcome to nginx!</title>\n"}}
