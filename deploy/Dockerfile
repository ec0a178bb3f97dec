# From the root of the repository: docker build -f deploy/Dockerfile -t meridian:0.1.0 .
FROM rust:1.95-bookworm AS build
RUN apt-get update \
    && apt-get install -y --no-install-recommends musl-tools \
    && rustup target add "$(uname -m)-unknown-linux-musl"
WORKDIR /src
COPY . .
RUN program="$(deploy/build-static)" \
    && install -D -t /image/usr/bin "$program" "$program-worker" \
    && install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && mkdir /volume

FROM scratch
COPY --from=build /image/ /
COPY --from=build --chown=10000:10000 /volume /var/lib/meridian
USER 10000:10000
# The data folder is ./data unless it is named, so it lies in the volume whatever the arguments are.
WORKDIR /var/lib/meridian
VOLUME /var/lib/meridian
# Pulsar and HTTP, each also under TLS; other nodes; other regions.
EXPOSE 6650 6651 8080 8443 6655 6660/udp
# MQTT and AMQP, each also under TLS. They are off without --mqtt-port, --amqp-port and their TLS twins.
EXPOSE 1883 8883 5672 5671
# SQL over PostgreSQL's protocol. It is off without --sql-port.
EXPOSE 5432
# With --shards, each shard after the first has four more ports from 6700 on (docs/guides/production.md).
ENTRYPOINT ["/usr/bin/meridian"]
CMD ["server", "--bind", "0.0.0.0"]
