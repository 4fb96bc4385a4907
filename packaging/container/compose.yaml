# A three-node cluster on one machine. See docs/operate/containers.md for the commands that initialize it.
name: tutti

x-options: &options
  TUTTI_HTTP: 0.0.0.0:8080
  TUTTI_LOGIN: required
  TUTTI_LISTEN: 0.0.0.0:7070
  TUTTI_JOIN: node1:7070,node2:7070,node3:7070
  TUTTI_JOIN_TIMEOUT: 0s
  TUTTI_TOKEN_FILE: /run/tutti/join-token
  # Sandboxes need privileges that a container does not have by default.
  TUTTI_SANDBOX: "off"

x-node: &node
  image: ${TUTTI_IMAGE:-tutti}
  # The options are variables, so that `exec ... tuttid --init-cluster` sees them too.
  entrypoint: [tini, --, tuttid]
  restart: unless-stopped
  stop_grace_period: 45s

services:
  node1:
    <<: *node
    environment:
      <<: *options
      TUTTI_ADVERTISE: node1
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node1:/var/lib/tutti", "join:/run/tutti"]
  node2:
    <<: *node
    environment:
      <<: *options
      TUTTI_ADVERTISE: node2
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node2:/var/lib/tutti", "join:/run/tutti"]
  node3:
    <<: *node
    environment:
      <<: *options
      TUTTI_ADVERTISE: node3
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["node3:/var/lib/tutti", "join:/run/tutti"]

volumes:
  node1:
  node2:
  node3:
  join:
