# Three members on one machine, without TLS: docker compose -f deploy/compose.yaml up --build
# Clients outside of the containers use 127.0.0.1:2379, 127.0.0.1:22379 and 127.0.0.1:32379.
name: quorate

x-member: &member
  image: quorate
  # n1 builds the image for all members, so no registry has to be asked for it.
  pull_policy: never
  # The image's default command runs a single node, so replace it.
  command: [serve]
  restart: unless-stopped
  stop_grace_period: 15s
  # Allow three times the member's memory quota, plus 512 MiB.
  mem_limit: 2g
  # Docker's default logging driver never deletes anything. This one rotates the log, and keeps 100 MB.
  logging:
    driver: local

x-environment: &environment
  QUORATE_CLUSTER: n1=n1:7501,n2=n2:7501,n3=n3:7501
  QUORATE_SERVICES: etcd
  QUORATE_QUOTA_MEMORY_BYTES: "536870912"
  # A member whose volume is lost or rolled back fetches the state from the others, and keeps its name.
  QUORATE_REJOIN: "true"
  QUORATE_INSECURE: "true"

services:
  n1:
    <<: *member
    # Only one service has a build, because Compose runs all builds at once, and those with the same tag can collide.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    # Found the cluster, which happens only if all three members are present and empty. Remove these two lines before
    # you add more members.
    entrypoint: [sh, -c]
    command: ["quorate init && exec quorate serve"]
    environment:
      <<: *environment
      QUORATE_NAME: n1
    volumes: ["n1:/var/lib/quorate", "operator:/etc/quorate"]
    ports: ["127.0.0.1:2379:7502", "127.0.0.1:7500:7500"]
  n2:
    <<: *member
    environment:
      <<: *environment
      QUORATE_NAME: n2
    volumes: ["n2:/var/lib/quorate", "operator:/etc/quorate"]
    ports: ["127.0.0.1:22379:7502"]
  n3:
    <<: *member
    environment:
      <<: *environment
      QUORATE_NAME: n3
    volumes: ["n3:/var/lib/quorate", "operator:/etc/quorate"]
    ports: ["127.0.0.1:32379:7502"]

volumes:
  # The members share the operator token: docker compose exec n1 quorate members step-down n1
  operator:
  n1:
  n2:
  n3:
