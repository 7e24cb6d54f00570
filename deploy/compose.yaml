# A three-node cluster on one host: docker compose --file deploy/compose.yaml up --build --wait
#
# Traffic is not encrypted, so the network is internal and no port is published. Attach applications to the `quorate`
# network, and connect them to a:7410,b:7410,c:7410.
name: quorate

x-environment: &environment
  QUORATE_INITIAL_CLUSTER: a=a:7410,b=b:7410,c=c:7410
  QUORATE_INSECURE: "true"
  # For service discovery, enable these. Health checks may probe only the given networks.
  # QUORATE_DNS_PORT: "7415"
  # QUORATE_CONSUL_PORT: "7416"
  # QUORATE_HEALTH_CHECK_NETWORKS: 172.16.0.0/12

x-node: &node
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  ulimits:
    nofile: 65536
  networks: [quorate]
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:7411/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    timeout: 5s
    start_period: 5m

services:
  a:
    <<: *node
    environment: { <<: *environment, QUORATE_NAME: a }
    volumes: ["data-a:/var/lib/quorate"]
  b:
    <<: *node
    environment: { <<: *environment, QUORATE_NAME: b }
    volumes: ["data-b:/var/lib/quorate"]
  c:
    <<: *node
    environment: { <<: *environment, QUORATE_NAME: c }
    volumes: ["data-c:/var/lib/quorate"]

networks:
  quorate:
    name: quorate
    internal: true

volumes:
  data-a:
  data-b:
  data-c:
