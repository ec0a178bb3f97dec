clusterName: witness
meridian:
  regionNumber: 3
  witness:
    enabled: true
    advertised: witness.example.com
broker:
  service:
    type: LoadBalancer
    # Add your provider's annotations for an internal load balancer.
    annotations:
      external-dns.alpha.kubernetes.io/hostname: witness.example.com
