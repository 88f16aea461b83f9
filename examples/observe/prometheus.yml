# Scrapes the apiservers of the cluster in .squall, as docs/guides/observing.md describes.
global:
  scrape_interval: 5s
scrape_configs:
- job_name: squall
  scheme: https
  authorization:
    credentials_file: token
  tls_config:
    ca_file: .squall/pki/ca.crt
    server_name: apiserver.squall
  # Regenerate this file after "ctl cluster add apiserver"; Prometheus reloads it automatically.
  file_sd_configs:
  - files: [targets.yml]
