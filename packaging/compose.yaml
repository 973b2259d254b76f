# A cluster on one machine: `docker compose up --detach --scale ns=5` changes its size. docs/guides/containers.md has the commands.
name: grapevine

services:
  ns:
    image: grapevine
    build: { context: ../target/package, dockerfile: ../../packaging/Dockerfile }
    restart: unless-stopped
    deploy: { replicas: 3 }
    command:
      - serve
      - --dns=0.0.0.0:53
      - --http=0.0.0.0:8053
      - --data=/data
      - --zones=/data/zones
      - --declared=/zones
      - --key-file=/run/secrets/cluster-key
      # The name of the service has the address of each container.
      - --join=ns
      - --absence-timeout=5m
    environment: { GRAPEVINE_CONTROL: /data }
    secrets: [cluster-key]
    volumes:
      # Docker would create a missing directory for root alone.
      - { type: bind, source: ./zones, target: /zones, read_only: true, bind: { create_host_path: false } }
    ports: ["5301-5309:53/udp", "5301-5309:53/tcp", "127.0.0.1:8053-8061:8053"]

secrets: { cluster-key: { file: ./cluster.key } }
