# An example: a cluster of three nodes. A node's admin port is 10000 plus its id unless it is set otherwise.
# Let only Prometheus and operators reach the admin port.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The alerts and the dashboard select the nodes by this job name.
  - job_name: chronik
    # With ACLs, only an API key gets the names of topics, groups and clients. Send one with the role read:
    # authorization:
    #   credentials_file: /etc/prometheus/chronik.key
    static_configs:
      - targets:
          - host1.example.com:10001
          - host2.example.com:10002
          - host3.example.com:10003
