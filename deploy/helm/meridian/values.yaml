# Names are those of Apache Pulsar's chart, but for the section `meridian`. Values of parts that Meridian does not have
# (zookeeper, proxy, toolset, ...) are ignored. docs/guides/install.md has the steps.

meridian:
  # Required without auth.authentication.enabled: every client in the network then has full access.
  insecure: false
  # 1 to 255, unlike those of joined regions, never changed. Empty: made from clusterName.
  regionNumber:
  # A Secret with the files of `meridian identity create`. Without ca-key.pem in it, the nodes cannot renew their certificate.
  # Empty: the chart makes one and keeps it, which needs `helm install`; with `helm template` or Argo CD, name one.
  identitySecret: ""
  # Run two pools: storage nodes (bookkeeper.replicaCount), and brokers without volumes (broker.replicaCount or broker.autoscaling).
  # Choose it at the first install.
  separateStorage: false
  # Broker shards per node, 1 to 64, or auto: half the CPU limit of broker.resources, or else half its request. Empty: auto for a new
  # release of `helm install`; 1 for a release of an older chart, and with `helm template` or Argo CD and an identitySecret.
  shards:
  # Volumes per node for the message log, each as in bookkeeper.volumes.ledgers.
  disks: 1
  # With a size, the metadata log gets its own volume. Choose it at the first install.
  metadataVolume:
    size: ""
    storageClassName:
  # How long a pod that is evicted, upgraded or deleted keeps serving while the region would lose its majority or too many replicas
  # without it. This is added to broker.gracePeriod. With 0, a pod stops at once.
  stopWaitSeconds: 604800
  # A pod that is scaled away first has its entries copied and its vote moved, during that wait. For this, a Role lets the pods'
  # ServiceAccount read the replica count of their StatefulSet. Set it to false if you may not create Roles.
  drainOnScaleDown: true
  # Added to the node's TOML file, for settings that Pulsar's broker.conf has no name for: {node: {watchdog_ms: 0}}.
  config: {}
  # For clients outside the Kubernetes cluster: a bootstrap Service, and one Service per pod: Pulsar from 7000 and Kafka from 7200
  # (a port per shard), and HTTP 7400. With TLS, only 7100, 7300, 7401 and the TLS ports of broker.ports are exposed.
  externalAccess:
    enabled: false
    # Required. Each pod is advertised as POD_NAME.DOMAIN, and clients bootstrap from FULLNAME-broker.DOMAIN.
    domain: ""
    # LoadBalancer, or ClusterIP where clients have a route to the Services' addresses.
    type: LoadBalancer
    # For each of these Services. The chart adds ExternalDNS's hostname annotation.
    annotations: {}
    # The client networks that the load balancers accept, as CIDR blocks. Empty: all.
    loadBalancerSourceRanges: []
    # For regions and witnesses outside the cluster: a UDP Service for each pod that stores messages, advertised as POD_NAME-quic.DOMAIN.
    # `meridian geo connect` then registers the external addresses. The type and the source ranges above apply.
    # Such a region does not create the namespace public/default.
    replication:
      enabled: false
      # For the UDP Services, over those above. Some load balancers need a health check on the TCP port broker.ports.http.
      annotations: {}
  # Run one witness, which votes on automatic failovers, instead of a region. clusterName is its name. The values under tls, auth
  # and broker apply to it, except for broker's replicaCount, resources, client ports and storageOffload.
  witness:
    enabled: false
    # The host name or address at which the regions reach its Service FULLNAME-witness. Empty: the Service's name in this cluster.
    # With broker.service.type LoadBalancer, that Service has only the UDP port, and FULLNAME-witness-http has the TCP ports.
    advertised: ""
    volume:
      size: 2Gi
      storageClassName:
    resources:
      requests:
        memory: 128Mi
        cpu: 100m
  # Pods that run functions, connectors, tables and SQL. They keep only a cache, open no port, and connect to every node.
  worker:
    enabled: false
    replicaCount: 2
    # REPOSITORY:TAG. Empty: the nodes' image, which has no Python or Java.
    image: ""
    # With authentication: a Secret whose key TOKEN is a super user's token. Empty: RELEASE-token-ROLE, for auth.superUsers.client.
    tokenSecret: ""
    # With TLS: the key of the CA in the nodes' TLS Secret. Empty: trust the public CAs.
    caKey: ca.crt
    # Addresses that connectors may reach, each as TENANT=HOST:PORT.
    allowHosts: []
    # Iceberg tables need a location that all workers share: s3://BUCKET/PREFIX, or a directory of extraVolumeMounts.
    tables:
      location: ""
      endpoint: ""
      region: ""
      # A Secret with the store's environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
      credentialsSecret: ""
    # An existing ServiceAccount, such as one that is bound to a cloud role for the tables. Connectors never use that role,
    # but a Java function can reach a metadata service that issues it.
    serviceAccountName: ""
    # Azure's workload identity needs azure.workload.identity/use: "true".
    podLabels: {}
    # Options of `meridian-worker run`, such as --memory, --secrets-dir and --process-functions.
    extraArgs: []
    resources:
      requests:
        memory: 1Gi
        cpu: 500m
    nodeSelector: {}
    tolerations: []
    topologySpreadConstraints: []
    extraVolumes: []
    extraVolumeMounts: []

# Empty: that of the release.
namespace: ""
clusterDomain: cluster.local
# The region's name, never changed. Empty: the chart's full name.
clusterName: ""
nameOverride: ""
fullnameOverride: ""
labels: {}

# Build the image from deploy/Dockerfile and push it where the cluster finds it.
defaultPulsarImageRepository: ""
# Empty: the chart's appVersion.
defaultPulsarImageTag: ""
defaultPullPolicy: IfNotPresent
images:
  imagePullSecrets: []
  broker:
    repository:
    tag:
    pullPolicy:

volumes:
  # false is for trying it out: a pod that is deleted loses its data.
  persistence: true

bookkeeper:
  # With meridian.separateStorage: the storage nodes, 3 or more. They take their other values from `broker`, unless resources,
  # nodeSelector, tolerations, topologySpreadConstraints or priorityClassName are set here. Other regions connect to these nodes.
  replicaCount: 3
  # The volume of a node's data directory, and each further one of meridian.disks.
  volumes:
    ledgers:
      # To enlarge running volumes, see "Larger volumes" in docs/guides/install.md.
      size: 50Gi
      storageClassName:

affinity:
  anti_affinity: true

tls:
  enabled: false
  broker:
    enabled: false
    # The Secret RELEASE-CERT_NAME holds tls.crt and tls.key; renewing it needs no restart. The plaintext ports stay open.
    # The certificate must name FULLNAME-broker.NAMESPACE.svc.cluster.local and *.FULLNAME-broker-headless.NAMESPACE.svc.cluster.local;
    # with meridian.separateStorage also *.FULLNAME-bookie-headless.NAMESPACE.svc.cluster.local, and with external access *.DOMAIN.
    cert_name: tls-broker

auth:
  authentication:
    enabled: false
    jwt:
      enabled: false
      # true: the Secret RELEASE-token-symmetric-key holds SECRETKEY. false: RELEASE-token-asymmetric-key holds PUBLICKEY.
      usingSecretKey: false
    openid:
      # Every other key here is a setting of broker.conf.
      enabled: false
      openIDAllowedTokenIssuers: []
      openIDAllowedAudiences: []
  authorization:
    enabled: false
  superUsers:
    client: admin

podMonitor:
  customLabels: {}

broker:
  component: broker
  # 1, or 3 and more. With meridian.separateStorage, any number.
  replicaCount: 3
  # A HorizontalPodAutoscaler instead of replicaCount. It needs meridian.separateStorage.
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 6
    metrics:
      - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}}
    behavior: {}
  updateStrategy:
    type: RollingUpdate
  # Time for a fault of a new pod to show, before the next one is restarted.
  minReadySeconds: 30
  restartPodsOnConfigMapChange: true
  gracePeriod: 30
  ports:
    http: 8080
    https: 8443
    pulsar: 6650
    pulsarssl: 6651
    # For Kafka clients, usually 9092 and 9093; 0 is off. kafkassl needs TLS.
    kafka: 0
    kafkassl: 0
    # Likewise for MQTT, usually 1883 and 8883, and for AMQP, usually 5672 and 5671.
    mqtt: 0
    mqttssl: 0
    amqp: 0
    amqpssl: 0
    # Likewise for RabbitMQ's management API, usually 15672 and 15671.
    rabbitmq: 0
    rabbitmqssl: 0
    # Likewise for SQL over PostgreSQL's protocol, usually 5432. It needs meridian.worker.enabled.
    sql: 0
    sqlssl: 0
    # Each shard after the first has four ports from here on: pulsar, pulsarssl, kafka and kafkassl.
    shardBase: 6700
    peer: 6655
    quic: 6660
  probe:
    # A node gives no answer until it has reached the others; a restart after ten minutes of that does no harm.
    startup:
      enabled: true
      failureThreshold: 300
      initialDelaySeconds: 0
      periodSeconds: 2
      timeoutSeconds: 2
    liveness:
      enabled: true
      failureThreshold: 6
      initialDelaySeconds: 0
      periodSeconds: 10
      timeoutSeconds: 5
    readiness:
      enabled: true
      failureThreshold: 3
      initialDelaySeconds: 0
      periodSeconds: 5
      timeoutSeconds: 5
  pdb:
    usePolicy: true
    maxUnavailable: 1
  podMonitor:
    # Made where the cluster knows PodMonitors.
    enabled: true
    interval: 30s
    scrapeTimeout: 30s
    metricRelabelings: []
    # With authentication: a Secret whose key TOKEN holds the token of a role in meridian.config.auth.metrics_roles.
    # It is sent to the plaintext HTTP port.
    tokenSecret: ""
  affinity:
    anti_affinity: true
    anti_affinity_topology_key: kubernetes.io/hostname
    # Each node holds a copy. preferredDuringSchedulingIgnoredDuringExecution lets them share a machine.
    type: requiredDuringSchedulingIgnoredDuringExecution
  # Without limits, a node sizes its threads and caches for the whole machine.
  resources:
    requests:
      memory: 1Gi
      cpu: 500m
  securityContext:
    fsGroup: 10000
    fsGroupChangePolicy: OnRootMismatch
  service:
    type: ClusterIP
    annotations: {}
  headlessService:
    annotations: {}
  appAnnotations: {}
  annotations: {}
  nodeSelector: {}
  priorityClassName: ""
  tolerations: []
  topologySpreadConstraints: []
  initContainers: []
  extraEnvs: []
  extraVolumes: []
  extraVolumeMounts: []
  # An existing ServiceAccount, such as one that is bound to a cloud role.
  serviceAccountName: ""
  # Tiered storage (docs/guides/tiered-storage.md). Other [offload] settings go into meridian.config.offload.
  storageOffload:
    # aws-s3, S3, google-cloud-storage, azureblob or filesystem. Empty: nothing is offloaded.
    driver: ""
    # For filesystem: where a ReadWriteMany volume of extraVolumes is mounted.
    bucket: ""
    region: ""
    endpoint: ""
    # A Secret whose keys become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_ACCOUNT and
    # AZURE_STORAGE_ACCESS_KEY.
    secret: ""
    # A Secret with the key file of a Google service account, and the file's name in it.
    gcsServiceAccountSecret: ""
    gcsServiceAccountJsonFile: google-service-account-key.json
    managedLedgerOffloadDeletionLagMs:
    managedLedgerOffloadAutoTriggerSizeThresholdBytes:
    managedLedgerOffloadThresholdInSeconds:
  # Settings of Pulsar's broker.conf, with or without PULSAR_PREFIX_.
  configData: {}
