# The runner fills in the placeholders.
name: $rate messages/s on $partitions partitions
topics: 1
partitionsPerTopic: $partitions
producersPerTopic: 1
producerRate: $rate
subscriptionsPerTopic: 1
consumerPerSubscription: 1
messageSize: 1024
payloadFile: $payload
warmupDurationMinutes: $warm_up
testDurationMinutes: $minutes
