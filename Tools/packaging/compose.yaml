# Three nodes with TLS on one machine, for trials. Tools/manual/deploy/containers.md has the commands.
# The nodes are healthy only after `docker compose run --rm admin init`. Run that once, by hand.
name: leasehold

x-node: &node
  image: &image localhost/leasehold:0.4.0
  command: [serve]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  healthcheck:
    test: [CMD, leasehold, node, health, --ready]
    interval: 5s
    start_period: 60s

x-settings: &settings
  LEASEHOLD_SERVE_NODES: a,b,c
  LEASEHOLD_SERVE_DATA: /data/node
  LEASEHOLD_SERVE_TLS: /tls
  # For the health check, which is a client.
  LEASEHOLD_TLS: /tls

services:
  a:
    <<: *node
    environment: {<<: *settings, LEASEHOLD_SERVE_NODE_NAME: a}
    ports: ["127.0.0.1:7401:7401", "127.0.0.1:7601:7601"]
    volumes: ["data-a:/data", "./secrets/certs/node-a:/tls:ro"]
  b:
    <<: *node
    environment: {<<: *settings, LEASEHOLD_SERVE_NODE_NAME: b}
    ports: ["127.0.0.1:7402:7401", "127.0.0.1:7602:7601"]
    volumes: ["data-b:/data", "./secrets/certs/node-b:/tls:ro"]
  c:
    <<: *node
    environment: {<<: *settings, LEASEHOLD_SERVE_NODE_NAME: c}
    ports: ["127.0.0.1:7403:7401", "127.0.0.1:7603:7601"]
    volumes: ["data-c:/data", "./secrets/certs/node-c:/tls:ro"]
  # These two run only with `docker compose run`.
  certs:
    image: *image
    profiles: [tools]
    command: [cert, create, /secrets/certs, --nodes, "a,b,c"]
    volumes: ["./secrets:/secrets"]
  admin:
    image: *image
    profiles: [tools]
    environment: {LEASEHOLD_ENDPOINTS: "a:7401,b:7401,c:7401", LEASEHOLD_TLS: /tls}
    volumes: ["./secrets/certs/admin-admin:/tls:ro"]

volumes:
  data-a:
  data-b:
  data-c:
