# The runner fills in the placeholders.
name: Pulsar
driverClass: io.openmessaging.benchmark.driver.pulsar.PulsarBenchmarkDriver
client:
  serviceUrl: pulsar://$address
  httpUrl: $admin_url
  clusterName: $cluster
  namespacePrefix: benchmark/omb
  ioThreads: $cores
  connectionsPerBroker: 1
  persistence: {ensembleSize: $replicas, writeQuorum: $replicas, ackQuorum: $majority}
producer: {batchingEnabled: true, batchingMaxPublishDelayMs: 1, batchingMaxBytes: 131072, blockIfQueueFull: true, pendingQueueSize: 0}
consumer: {subscriptionType: Failover, receiverQueueSize: 10000}
