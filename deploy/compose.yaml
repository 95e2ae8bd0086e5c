# Three nodes on one machine, for development. They have no TLS and no authentication, so ports are published on loopback only.
#
#   docker build --tag chronik:2.7.0 .
#   docker compose --file deploy/compose.yaml up --wait
#   docker compose --file deploy/compose.yaml exec chronik-1 chronikctl status
#
# Clients on the host connect to 127.0.0.1:9092, 9093 or 9094. Clients in this file's network connect to chronik:9092.
name: chronik

x-node: &node
  image: chronik:2.7.0
  pull_policy: never
  environment:
    # The number at the end of the host name.
    CHRONIK_NODE_ID: "{ordinal}"
    # The alias below resolves to all nodes.
    CHRONIK_DISCOVERY_DNS: chronik:5001
    CHRONIK_DISCOVERY_INITIAL_VOTERS: "3"
    CHRONIK_INSECURE: "true"
    CHRONIK_CONFIG_TOML: |
      [[listeners]]
      name = "host"
      bind = "*:9094"
      advertise = "127.0.0.1:{ordinal+9091}"
  networks:
    default:
      aliases: [chronik]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 30s

services:
  chronik-1:
    <<: *node
    hostname: chronik-1
    ports: ["127.0.0.1:9092:9094", "127.0.0.1:10001:10000"]
    volumes: ["data-1:/var/lib/chronik"]
  chronik-2:
    <<: *node
    hostname: chronik-2
    ports: ["127.0.0.1:9093:9094", "127.0.0.1:10002:10000"]
    volumes: ["data-2:/var/lib/chronik"]
  chronik-3:
    <<: *node
    hostname: chronik-3
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:10003:10000"]
    volumes: ["data-3:/var/lib/chronik"]

volumes:
  data-1:
  data-2:
  data-3:
