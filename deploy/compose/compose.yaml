# One server with all protocols and no authentication. "Compose" in docs/guides/install.md has the steps.
#
# Clients on this machine connect to localhost, and containers on this project's network to `meridian`.
name: meridian

services:
  meridian:
    image: ${MERIDIAN_IMAGE:-meridian:0.4.0}
    command:
      - server
      - --all-protocols
      - --bind=0.0.0.0
      - --insecure
      - --advertised=meridian
      # Pulsar, Kafka and HTTP clients are given addresses, so those on this machine have ports of their own.
      - --advertised-listeners=host:pulsar://localhost:6650,host:kafka://localhost:9092,host:http://localhost:8080
      - --bind-addresses=host:pulsar://0.0.0.0:7000,host:kafka://0.0.0.0:7200,host:http://0.0.0.0:7400
    ports:
      - 127.0.0.1:6650:7000 # Pulsar
      - 127.0.0.1:9092:7200 # Kafka
      - 127.0.0.1:8080:7400 # HTTP and the console
      - 127.0.0.1:1883:1883 # MQTT
      - 127.0.0.1:5672:5672 # AMQP
      - 127.0.0.1:15672:15672 # RabbitMQ's management API
    volumes:
      - data:/var/lib/meridian
    healthcheck:
      test: [CMD, meridian, admin, clusters, list]
      interval: 5s
      start_period: 1m
    restart: unless-stopped
    stop_grace_period: 30s

volumes:
  data:
