# Put alarm.yml beside this file, and a file edge-kv.key that contains an API key with the scope operator:read.
rule_files: [alarm.yml]

scrape_configs:
  - job_name: edge-kv
    # With a longer interval, a stopped consumer can take longer than two minutes to be noticed.
    # This one uses up to a sixth of the Durable Object requests of Cloudflare's Free plan.
    scrape_interval: 20s
    scheme: https
    authorization:
      credentials_file: edge-kv.key
    static_configs:
      - targets: [kv.example.com]

# To be notified, add your Alertmanager:
# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: [localhost:9093]
