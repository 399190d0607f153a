/**
 * Describes every variable in the schemas, in the order of docs/reference/configuration.md. The generator adds the programs, the
 * default and the accepted values from the schemas. Run `npm run docs` after a change.
 */
export const VARIABLE_DESCRIPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Local cluster': {
    TRIPTYCH_ZONES:
      'The number of zones. The layout is fixed when the cluster is created: a later start may omit it, but cannot change it.',
    TRIPTYCH_NODES_PER_ZONE:
      'The number of store nodes in each zone. Like the number of zones, it is fixed when the cluster is created.',
    TRIPTYCH_REGIONS: 'The number of linked regions. A later start may omit it or raise it. Default: as in the last run, or 1.',
    TRIPTYCH_REGION_ROUND_TRIP_MS: 'The simulated round trip between two regions.',
    TRIPTYCH_PORT: 'The first port of the block that the cluster uses. 0 picks a free block.',
    TRIPTYCH_DATA: 'The data directory. Other commands also use it to find the local cluster.',
    TRIPTYCH_APPLICATION: 'A program that calls `runGateway`, which the gateways run instead of the built-in gateway.',
    TRIPTYCH_WITHOUT_SAMPLES: '`on` keeps the sample films from being loaded, now and at any later start. It removes no films.',
    TRIPTYCH_FRESH: '`on` **deletes the existing cluster and all its data** before starting.',
    TRIPTYCH_CONSOLE: 'Whether to serve the console and the TV page.',
    TRIPTYCH_MEMCACHED: '`on` runs memcached in each zone as the [cache](../operate/cache.md).',
    TRIPTYCH_CONTACT_POINTS:
      'The nodes of an existing Cassandra cluster. If unset, the Cassandra engine starts one local node per zone.',
    TRIPTYCH_RESTORE: 'Creates the cluster from a backup in a directory or at `s3://BUCKET/PREFIX`. Prefer `triptych restore`.',
    TRIPTYCH_RESTORE_AT: 'The restore point for `TRIPTYCH_RESTORE`. If unset, the latest one is used.',
  },
  'Identity and membership': {
    TRIPTYCH_CLUSTER_ID: 'The name of the cluster, identical on all processes. Connections from other clusters are rejected.',
    TRIPTYCH_NODE_ID: 'The name of this process, unique in the cluster.',
    TRIPTYCH_REGION: 'The name of the [region](../operate/regions.md) of this process.',
    TRIPTYCH_STORE_ID:
      'The store that a new [region](../operate/regions.md) joins: the cluster id of its first region. It is identical on all store nodes, and fixed when a data directory is created. If unset, `TRIPTYCH_CLUSTER_ID` is used. With any other value, the cluster serves no lists until it has been linked.',
    TRIPTYCH_ZONE: 'The availability zone of this process.',
    TRIPTYCH_MEMBERS:
      'The initial members, identical on all processes: `[{"node": "a1", "zone": "zone-a", "region": "eu", "host": "10.0.1.5", "port": 3004, "weight": 1}, ...]`. A gateway that uses Cassandra does not need this variable.',
    TRIPTYCH_SEEDS: 'The store nodes to contact first; one per zone is enough. With Cassandra, these are the contact points.',
    TRIPTYCH_REPLICATION_FACTOR: 'The number of replicas of each row.',
    TRIPTYCH_SURVIVE:
      'The failure that the cluster must survive. Membership changes that would break this guarantee are rejected. The value is fixed at bootstrap, where the strictest one applies if the nodes disagree. A local cluster defaults to the largest failure that its layout can survive.',
  },
  Network: {
    TRIPTYCH_HOST: 'The address to listen on. `0.0.0.0` is allowed, because peers connect to the address in `TRIPTYCH_MEMBERS`.',
    TRIPTYCH_PORT_HTTP: 'The port of the REST API.',
    TRIPTYCH_PORT_WIRE: 'The port for connections from other processes. It must match the entry in `TRIPTYCH_MEMBERS`.',
    TRIPTYCH_PORT_ADMIN:
      'The port of the [admin API](admin-api.md). It serves HTTP on 127.0.0.1. With `TRIPTYCH_CLUSTER_DIR`, it also accepts TLS on `TRIPTYCH_HOST`.',
    TRIPTYCH_CLUSTER_DIR:
      "A private directory for this process's key and its copy of the cluster state. Setting it turns on [remote operation](../operate/operators.md). Commands on the same host use the key as their credential.",
    TRIPTYCH_ADMIN_SEEDS:
      'The admin ports of some store nodes, one per zone. The process enrolls there with the admin token, which must be the same everywhere. It requires `TRIPTYCH_CLUSTER_DIR`.',
    TRIPTYCH_ADVERTISE:
      "The name or address at which other processes reach this one. It applies only with `TRIPTYCH_CLUSTER_DIR`. If unset, the node's entry in `TRIPTYCH_MEMBERS` is used, then `TRIPTYCH_HOST`, and then the host name.",
    TRIPTYCH_PORT_METRICS:
      'The port for metrics and health checks, which is read-only and needs no token. If unset, no port is opened. A backup serves metrics only with `--every`.',
    TRIPTYCH_HOST_METRICS: 'The address of the metrics port. If unset, `TRIPTYCH_HOST` is used.',
    TRIPTYCH_CORS:
      'The web origins that may call the API. `*.` matches subdomains, `:*` matches any port, and `null` allows pages from local files, as many TV apps are.',
    TRIPTYCH_REGION_DELAY_MS: 'An artificial one-way delay on the connections that this node opens to other regions, for tests.',
    TRIPTYCH_GATEWAYS: 'The gateways to which requests are forwarded.',
    TRIPTYCH_KEEP_ALIVE_MS:
      "The timeout for idle connections. It must exceed the load balancer's, or clients see occasional 502 errors. The default suits AWS and nginx (60 s). Use `250000` for Azure (4 min) and `620000` for Google Cloud (10 min).",
    TRIPTYCH_DRAIN_MS:
      'How long the gateway keeps serving after SIGTERM while `/health/ready` returns 503, so that load balancers can remove it. Use two or three health check intervals, such as `10000`. A second SIGTERM ends the wait.',
  },
  Storage: {
    TRIPTYCH_DATA_DIR: 'The data directory of the store node.',
    TRIPTYCH_DURABILITY:
      'Applies only to the `favorites` table. With `commit`, a write is acknowledged once it is on disk. With `periodic`, it is acknowledged earlier, and a power failure can lose the latest writes.',
    TRIPTYCH_PERIODIC_SYNC_MS: 'With `periodic` durability, the maximum time until a write reaches the disk.',
    TRIPTYCH_SCHEDULED_BACKUPS:
      '`off` makes every scheduled backup fail on this node before it touches the location. Use it in a [staging copy](../operate/staging.md).',
    TRIPTYCH_AWAIT_RESTORE:
      'Makes a new cluster serve no lists until a [restore](../operate/restore.md) has completed or been cancelled. It has no effect afterwards, and requires `TRIPTYCH_CLUSTER_DIR`.',
    TRIPTYCH_ENGINE:
      'The storage engine: the built-in engine (`triptych`) or Cassandra. A local cluster remembers it in its data directory.',
    TRIPTYCH_MIGRATE_TO:
      'The target engine of a [migration](../operate/migrate.md). It requires `TRIPTYCH_MIGRATE_SEEDS`, or `--contact-points` in a local cluster.',
    TRIPTYCH_MIGRATE_SEEDS: 'The nodes of the target engine.',
  },
  'Secrets and TLS': {
    TRIPTYCH_SECRET_FILE:
      'The file with the keys that sign tokens, identical on all processes. With `TRIPTYCH_CLUSTER_DIR`, it defaults to ' +
      '`cluster.secret` in that directory, and is not read once the cluster has its own [token secrets](../operate/tls.md). ' +
      'If neither variable is set, a backup omits the keys and prints a notice, and you must keep a copy elsewhere.',
    TRIPTYCH_ADMIN_TOKEN_FILE: 'The file with the token for the admin API. It is read again for every admin call.',
    TRIPTYCH_BACKUP_KEY: 'The key file of an encrypted backup. If unset, backups are not encrypted.',
    TRIPTYCH_TLS:
      "[TLS between processes](../operate/tls.md). `--tls` selects `required`. A local cluster defaults to its previous run's mode, initially `off`.",
    TRIPTYCH_TLS_DIR:
      'The directory with `ca.crt`, `tls.crt` and `tls.key` from `triptych certificates`. It is required unless TLS is off. Changed files are reloaded without a restart.',
  },
  'Access control and rate limits': {
    TRIPTYCH_AUTH:
      "`off` lets a gateway without keys serve every caller, instead of inheriting the cluster's [access control](../operate/access-control.md). In a local cluster, `on` requires an access token on every request, which is the default once the data directory has used it.",
    TRIPTYCH_AUTH_KEYS:
      'The keys that verify access tokens. Setting this enables [access control](../operate/access-control.md), and requires the issuer and the audience.',
    TRIPTYCH_AUTH_ISSUER: 'The accepted values of the `iss` claim.',
    TRIPTYCH_AUTH_AUDIENCE: 'The accepted audiences.',
    TRIPTYCH_AUTH_AUDIENCE_CLAIM: 'The claim that contains the audience.',
    TRIPTYCH_AUTH_USER_CLAIM:
      'The claim that contains the user id. If unset, `sub` is used, and must be a string unless `TRIPTYCH_AUTH_MAP_USERS` is on.',
    TRIPTYCH_AUTH_ROLES_CLAIM: 'The claim that contains the roles. If unset, `roles` is used, and must be an array or a string.',
    TRIPTYCH_AUTH_PROFILES_CLAIM:
      'The claim that names the [profiles](../operate/access-control.md#profiles) that a user may act for. If unset, no claim does.',
    TRIPTYCH_AUTH_MAP_USERS:
      "`on` hashes subjects that are not valid user ids, and resolves the user id `me` to the token's user. It requires access control.",
    TRIPTYCH_AUTH_CLOCK_TOLERANCE_SECONDS: 'The clock skew to tolerate when checking `nbf` and `exp`.',
    TRIPTYCH_USER_LIMIT:
      "The rate limit per user and gateway, in requests per second. A user can send a burst of 5 seconds' worth, and open 20 event streams. The limit requires access control, and does not apply to services or administrators.",
    TRIPTYCH_ADDRESS_LIMIT:
      'The rate limit per client address and gateway, in requests per second, with at most 2,000 event streams. It works without access control, but several users may share an address. If unset, there is no limit.',
    TRIPTYCH_ADDRESS_HEADER:
      "The header in which a load balancer passes the client address, such as `X-Forwarded-For` or `Forwarded`. If unset, the gateway sees only the load balancer's address.",
    TRIPTYCH_TRUSTED_PROXIES:
      "How many addresses your proxies append to that header. The first of them is the client's. Google Cloud's load balancer appends 2.",
  },
  Cassandra: {
    TRIPTYCH_CASSANDRA_DATACENTER: 'The local datacenter.',
    TRIPTYCH_CASSANDRA_KEYSPACE: 'The keyspace that holds the lists.',
    TRIPTYCH_CASSANDRA_SCHEMA:
      '`create` creates a missing keyspace and missing tables, using `TRIPTYCH_REPLICATION_FACTOR`. Set it on one gateway only.',
    TRIPTYCH_CASSANDRA_DURABILITY:
      'With `commit`, a process uses Cassandra only if its `commitlog_sync` is `group` or `batch`. `periodic` accepts any setting, and a crash can then lose acknowledged writes.',
    TRIPTYCH_CASSANDRA_USER: 'The user name, if Cassandra requires authentication.',
    TRIPTYCH_CASSANDRA_PASSWORD_FILE: "The file with that user's password.",
    TRIPTYCH_CASSANDRA_TLS: 'Whether to connect to Cassandra with TLS. The four variables below require `on`.',
    TRIPTYCH_CASSANDRA_CA: "A PEM file with the trusted CA certificates. If unset, Node's built-in ones are used.",
    TRIPTYCH_CASSANDRA_SERVER_NAME:
      "The server name (SNI), which every node's certificate must contain. If unset, a certificate must match the node's address or the name of a contact point.",
    TRIPTYCH_CASSANDRA_CERT: 'A PEM file with the client certificate.',
    TRIPTYCH_CASSANDRA_KEY: 'A PEM file with the private key of the client certificate.',
  },
  'Extensions and diagnostics': {
    TRIPTYCH_ENDPOINTS: 'A JavaScript or TypeScript file, or a directory, with custom endpoints.',
    TRIPTYCH_CACHE_NODES:
      'The memcached nodes of the [cache](../extend/cache.md), unless the setting `cache-nodes` overrides them.',
    TRIPTYCH_CACHE_TLS_DIR:
      'Enables TLS to the cache nodes. The directory has `ca.pem`, and `cert.pem` and `key.pem` if the nodes require a client certificate. It is read at startup.',
    TRIPTYCH_SERVICES: 'The services that run in other processes. All other services run inside the gateway.',
    TRIPTYCH_LOG_LEVEL: 'The minimum level to log. `debug` logs every request.',
    TRIPTYCH_WARM_UP:
      'Whether to exercise the request code before serving. With `off`, the process starts faster, but its first requests are slow.',
    TRIPTYCH_SERVICE_FAULTS:
      '`on` lets an administrator make a service slow or failing for a [drill](../drill/scripts.md), and allows no other fault. `TRIPTYCH_FAULTS=on` includes it.',
    TRIPTYCH_FAULTS:
      '`on` allows fault injection through the admin API, for drills and the console. Never enable it in production.',
  },
};
