# From the root of the repository: docker build -f deploy/Dockerfile -t meridian:0.4.0 .
FROM rust:1.100-trixie AS build
RUN apt-get update \
    && apt-get install -y --no-install-recommends musl-tools python3 \
    && rustup target add "$(uname -m)-unknown-linux-musl"
WORKDIR /src
COPY . .
RUN program="$(deploy/build-static)" \
    && deploy/split-symbols "$program" /stripped \
    && deploy/split-symbols "$program-worker" /stripped \
    && install -D -t /image/usr/bin /stripped/meridian /stripped/meridian-worker \
    && install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && install -D -m 644 -t /image/usr/share/doc/meridian LICENSE \
    && deploy/notices.py meridian meridian-worker >/image/usr/share/doc/meridian/THIRD-PARTY-NOTICES.txt \
    && mkdir /volume

# For backtraces: docker build -f deploy/Dockerfile --target symbols --output DIRECTORY .
FROM scratch AS symbols
COPY --from=build /stripped/*.debug /

FROM scratch
COPY --from=build /image/ /
COPY --from=build --chown=10000:10000 /volume /var/lib/meridian
# A volume that is mounted here gets this owner, so that the server can create its [node] identity directory in it.
COPY --from=build --chown=10000:10000 /volume /var/lib/meridian-identity
USER 10000:10000
# The data directory defaults to ./data, so it is in the volume whatever the arguments are.
WORKDIR /var/lib/meridian
VOLUME /var/lib/meridian
# Pulsar and HTTP, each also under TLS; other nodes; other regions.
EXPOSE 6650 6651 8080 8443 6655 6660/udp
# Kafka, MQTT and AMQP, each also under TLS. They are off unless the server's options open them.
EXPOSE 9092 9093 1883 8883 5672 5671
# SQL over PostgreSQL's protocol. It is off without --sql-port.
EXPOSE 5432
# With --shards, each shard after the first has four more ports from 6700 on (docs/guides/production.md).
ENTRYPOINT ["/usr/bin/meridian"]
CMD ["server", "--bind", "0.0.0.0"]
