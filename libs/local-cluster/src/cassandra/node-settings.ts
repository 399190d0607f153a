/**
 * The configuration of a Cassandra node on a loopback address. Settings that are not listed here keep Cassandra's defaults. Each
 * node is assigned 16 evenly spaced tokens, so the nodes are balanced and do not have to start one after another.
 */
export interface LocalNode {
  /** Zero-based. */
  readonly index: number;
  readonly nodeCount: number;
  /** Default: DATACENTER. */
  readonly datacenter?: string | undefined;
  readonly rack: string;
  /** An absolute path. */
  readonly directory: string;
  /** Both ports must be free on the addresses of all nodes. */
  readonly cqlPort: number;
  readonly storagePort: number;
  readonly heapMb: number;
  /** For tests: the node starts quickly and uses little memory, but is slow. */
  readonly isLean: boolean;
  /** Additional entries for cassandra.yaml. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

export const DATACENTER = 'datacenter1';
const TOKENS = 16;

/** Returns 127.0.0.1 for the first node, and so on. Cassandra identifies nodes by address. */
export const addressOf = (index: number): string => `127.0.0.${index + 1}`;

export function nodeYaml({ index, nodeCount, directory, cqlPort, storagePort, settings: more }: LocalNode): string {
  const share = 2n ** 64n / BigInt(TOKENS * nodeCount);
  const tokens = Array.from({ length: TOKENS }, (_, at) => -(2n ** 63n) + BigInt(index + nodeCount * at) * share);
  // Every node is a seed, because a non-seed node exits if it starts first.
  const seeds = Array.from({ length: nodeCount }, (_, at) => `${addressOf(at)}:${storagePort}`).join(',');
  const settings: Record<string, unknown> = {
    cluster_name: 'triptych',
    num_tokens: TOKENS,
    initial_token: tokens.join(','),
    auto_bootstrap: false,
    partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
    endpoint_snitch: 'GossipingPropertyFileSnitch',
    listen_address: addressOf(index),
    rpc_address: addressOf(index),
    storage_port: storagePort,
    native_transport_port: cqlPort,
    seed_provider: [{ class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds }] }],
    data_file_directories: [`${directory}/data`],
    commitlog_directory: `${directory}/commitlog`,
    hints_directory: `${directory}/hints`,
    saved_caches_directory: `${directory}/saved_caches`,
    cdc_raw_directory: `${directory}/cdc_raw`,
    // Cassandra's stock configuration acknowledges writes up to 10 s before they reach the disk.
    commitlog_sync: 'group',
    commitlog_sync_group_window: '2ms',
    commitlog_total_space: '1024MiB',
    auto_snapshot: false,
    ...more,
  };
  // JSON is valid YAML.
  return `${JSON.stringify(settings, null, 2)}\n`;
}

export const rackProperties = ({ datacenter = DATACENTER, rack }: LocalNode): string => `dc=${datacenter}\nrack=${rack}\n`;

export const LOGGING = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%-5level %date{ISO8601} %logger{0} - %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>
`;

/** Internal packages that Cassandra uses and Java 17 hides by default, by module. */
const EXPORTED = {
  'java.base': ['java.lang.ref', 'jdk.internal.misc', 'jdk.internal.ref', 'jdk.internal.util', 'sun.nio.ch'],
  'java.management.rmi': ['com.sun.jmx.remote.internal.rmi'],
  'java.rmi': ['sun.rmi.registry', 'sun.rmi.server'],
  'java.sql': ['java.sql'],
  'jdk.compiler': ['com.sun.tools.javac.file'],
  'jdk.unsupported': ['sun.misc'],
};
const OPENED = {
  'java.base': [
    ...['io', 'lang', 'lang.module', 'math', 'nio', 'util', 'util.concurrent', 'util.concurrent.atomic'].map((n) => `java.${n}`),
    ...['loader', 'math', 'module', 'ref', 'reflect', 'util.jar'].map((n) => `jdk.internal.${n}`),
    'sun.nio.ch',
  ],
  'jdk.management': ['com.sun.management.internal'],
};

const packagesOf = (flag: string, byModule: Readonly<Record<string, readonly string[]>>): string[] =>
  Object.entries(byModule).flatMap(([module, packages]) => packages.flatMap((name) => [flag, `${module}/${name}=ALL-UNNAMED`]));

/** Returns the arguments for `java`. `jars` is the directory of Cassandra's jars. */
export function javaArguments({ directory, heapMb, isLean }: LocalNode, jars: string): string[] {
  const lean = [
    '-XX:+UseSerialGC',
    '-XX:TieredStopAtLevel=1',
    '-Dcassandra.skip_wait_for_gossip_to_settle=0',
    '-Dcassandra.ring_delay_ms=1000',
  ];
  return [
    `-Xms${heapMb}m`,
    `-Xmx${heapMb}m`,
    '-Xss256k',
    '-XX:+PerfDisableSharedMem',
    '-XX:+ExitOnOutOfMemoryError',
    ...(isLean ? lean : ['-XX:+UseG1GC', '-XX:MaxGCPauseMillis=300']),
    '-Djava.net.preferIPv4Stack=true',
    '-Djdk.attach.allowAttachSelf=true',
    '-Dio.netty.tryReflectionSetAccessible=true',
    // By default, the Chronicle library sends usage reports over the network.
    '-Dchronicle.announcer.disable=true',
    '-Dchronicle.analytics.disable=true',
    ...packagesOf('--add-exports', EXPORTED),
    ...packagesOf('--add-opens', OPENED),
    `-javaagent:${jars}/jamm-0.4.0.jar`,
    `-Dcassandra.storagedir=${directory}`,
    `-Dcassandra.logdir=${directory}/logs`,
    `-Djava.io.tmpdir=${directory}/tmp`,
    `-XX:ErrorFile=${directory}/logs/java_error.log`,
    '-Dlogback.configurationFile=logback.xml',
    '-Dcassandra-foreground=yes',
    '-cp',
    `${directory}/conf:${jars}/*`,
    'org.apache.cassandra.service.CassandraDaemon',
  ];
}
