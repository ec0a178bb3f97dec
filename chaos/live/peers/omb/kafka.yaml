# The runner fills in the placeholders.
name: Kafka
driverClass: io.openmessaging.benchmark.driver.kafka.KafkaBenchmarkDriver
replicationFactor: $replicas
commonConfig: bootstrap.servers=$address
topicConfig: |
  min.insync.replicas=$majority
  $flush
producerConfig: |
  acks=all
  batch.size=1048576
  linger.ms=1
consumerConfig: |
  auto.offset.reset=earliest
  enable.auto.commit=false
  max.partition.fetch.bytes=10485760
