# Three nodes with TLS on one machine, for trials. Tools/manual/deploy/containers.md has the commands.
name: leasehold

x-node: &node
  image: &image localhost/leasehold:0.1.0
  command: [serve]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  healthcheck:
    test: [CMD, leasehold, health, --ready]
    interval: 5s
    start_period: 60s

x-settings: &settings
  LEASE_CLUSTER: 1=node-1:7501/node-1:7401,2=node-2:7501/node-2:7401,3=node-3:7501/node-3:7401
  LEASE_DATA: /data/node
  LEASE_TLS: /tls
  LEASE_LISTEN_CLIENT: 0.0.0.0:7401
  LEASE_LISTEN_PEER: 0.0.0.0:7501
  LEASE_LISTEN_HTTP: 0.0.0.0:7601

services:
  node-1:
    <<: *node
    environment: {<<: *settings, LEASE_ID: "1"}
    ports: ["127.0.0.1:7401:7401", "127.0.0.1:7601:7601"]
    volumes: ["data-1:/data", "./secrets/certs/node-1:/tls:ro"]
  node-2:
    <<: *node
    environment: {<<: *settings, LEASE_ID: "2"}
    ports: ["127.0.0.1:7402:7401", "127.0.0.1:7602:7601"]
    volumes: ["data-2:/data", "./secrets/certs/node-2:/tls:ro"]
  node-3:
    <<: *node
    environment: {<<: *settings, LEASE_ID: "3"}
    ports: ["127.0.0.1:7403:7401", "127.0.0.1:7603:7601"]
    volumes: ["data-3:/data", "./secrets/certs/node-3:/tls:ro"]
  # These two run only with `docker compose run`.
  certs:
    image: *image
    profiles: [tools]
    command: [cert, create, /secrets/certs, --host, "node-1,node-2,node-3"]
    volumes: ["./secrets:/secrets"]
  admin:
    image: *image
    profiles: [tools]
    environment: {LEASE_ENDPOINTS: "node-1:7401,node-2:7401,node-3:7401", LEASE_TLS: /tls}
    volumes: ["./secrets/certs/admin-admin:/tls:ro"]

volumes:
  data-1:
  data-2:
  data-3:
