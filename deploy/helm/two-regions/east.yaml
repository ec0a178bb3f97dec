clusterName: east
meridian:
  regionNumber: 1
  externalAccess:
    enabled: true
    domain: east.example.com
    # The clients, the proxy, the other region and the witness.
    loadBalancerSourceRanges: [10.0.0.0/8]
    # Add your provider's annotations for an internal load balancer.
    annotations: {}
    replication:
      enabled: true
