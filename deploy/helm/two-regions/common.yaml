# Two regions and a witness, each in a Kubernetes cluster of its own. Install each with this file and its own.
# "Two clusters and a witness" in docs/guides/install.md has the steps.
#
# Clients and administrators connect in plaintext, so use private networks. Replication is always encrypted.

# The three releases need the same key, each in its Secret RELEASE-token-symmetric-key.
auth:
  authentication:
    enabled: true
    jwt: {enabled: true, usingSecretKey: true}
  authorization:
    enabled: true

# deploy/haproxy/haproxy.cfg listens on these ports by default, and on those of Pulsar and HTTP.
broker:
  ports: {kafka: 9092, mqtt: 1883, amqp: 5672}
