# Two regions and a witness on one machine, without authentication. "Compose" in docs/guides/install.md has the steps.
# This starts them, and gives public/default an automatic failover from east to west:
#
#   docker compose -f two-regions.yaml run --rm protect
#
# Clients on this machine connect to localhost, and containers on this project's network to `east` and `west`.
name: meridian-regions

x-image: &image
  image: ${MERIDIAN_IMAGE:-meridian:0.4.0}

x-server: &server
  <<: *image
  healthcheck:
    test: [CMD, meridian, admin, clusters, list]
    interval: 5s
    start_period: 1m
  restart: unless-stopped
  stop_grace_period: 30s

x-region: &region
  <<: *server
  environment:
    # A region that has lost its data volume can rejoin only with its former certificates.
    MERIDIAN_NODE__IDENTITY: /var/lib/meridian-identity/region
    # Otherwise a region that has lost both volumes would serve an empty public/default as a second primary.
    MERIDIAN_SERVER__CREATE_PUBLIC_DEFAULT: "false"

# `up` leaves these out, because `protect` names a primary that a failover may have replaced.
x-setup: &setup
  <<: *image
  profiles: [setup]
  environment:
    MERIDIAN_ADMIN_URL: http://east:8080

services:
  east:
    <<: *region
    command:
      - server
      - --region=east
      - --region-number=1
      - --all-protocols
      - --bind=0.0.0.0
      - --insecure
      - --advertised=east
      # Pulsar, Kafka and HTTP clients are given addresses, so those on this machine have ports of their own.
      - --advertised-listeners=host:pulsar://localhost:6650,host:kafka://localhost:9092,host:http://localhost:8080
      - --bind-addresses=host:pulsar://0.0.0.0:7000,host:kafka://0.0.0.0:7200,host:http://0.0.0.0:7400
    ports:
      - 127.0.0.1:6650:7000 # Pulsar
      - 127.0.0.1:9092:7200 # Kafka
      - 127.0.0.1:8080:7400 # HTTP and the console
      - 127.0.0.1:1883:1883 # MQTT
      - 127.0.0.1:5672:5672 # AMQP
    volumes:
      - east:/var/lib/meridian
      - east-identity:/var/lib/meridian-identity

  west:
    <<: *region
    command:
      - server
      - --region=west
      - --region-number=2
      - --all-protocols
      - --bind=0.0.0.0
      - --insecure
      - --advertised=west
      - --advertised-listeners=host:pulsar://localhost:6651,host:kafka://localhost:9093,host:http://localhost:8081
      - --bind-addresses=host:pulsar://0.0.0.0:7000,host:kafka://0.0.0.0:7200,host:http://0.0.0.0:7400
    ports:
      - 127.0.0.1:6651:7000
      - 127.0.0.1:9093:7200
      - 127.0.0.1:8081:7400
      - 127.0.0.1:1884:1883
      - 127.0.0.1:5673:5672
    volumes:
      - west:/var/lib/meridian
      - west-identity:/var/lib/meridian-identity

  witness:
    <<: *server
    command: [witness, --region-number=3, --bind=0.0.0.0, --insecure, --advertised=witness]
    volumes:
      - witness:/var/lib/meridian

  connect:
    <<: *setup
    command: [geo, connect, "--peer-admin-url=http://west:8080"]
    depends_on:
      east: {condition: service_healthy}
      west: {condition: service_healthy}

  add-witness:
    <<: *setup
    command: [geo, add-witness, "--url=http://witness:8080"]
    depends_on:
      connect: {condition: service_completed_successfully}
      witness: {condition: service_healthy}

  create-namespace:
    <<: *setup
    command: [admin, apply, /namespace.yaml, --yes]
    configs:
      - namespace.yaml
    depends_on:
      add-witness: {condition: service_completed_successfully}

  protect:
    <<: *setup
    command: [geo, protect, --namespace=public/default, --primary=east, --standby=west, --auto-failover=5s]
    depends_on:
      create-namespace: {condition: service_completed_successfully}

configs:
  namespace.yaml:
    content: "{version: 1, tenants: {public: {namespaces: {default: {}}}}}"

volumes:
  east:
  east-identity:
  west:
  west-identity:
  witness:
