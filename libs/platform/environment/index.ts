export { ACCESS_VARIABLES, accessVariablesIn, authConfiguration } from './auth-variables.js';
export { type ClusterConfiguration, START_FLAGS, startConfiguration } from './cluster-configuration.js';
export { type Engine } from './engine-variables.js';
export { ENGINES_FILE, type EnginesRecord, readEnginesFile, writeEnginesFile } from './engines-file.js';
export {
  type HostAddress,
  hostAddress,
  type HostFlags,
  initConfiguration,
  joinConfiguration,
  type NewCluster,
  type NewHost,
  replicaSettings,
  workerCount,
  WORKERS_MAX,
} from './host-configuration.js';
export { isLoopback } from './hosts.js';
export { noKeysIn, publicKeysIn } from './key-set.js';
export { backupLocation, localPath } from './locations.js';
export {
  gatewayConfiguration,
  type GatewayConfiguration,
  roundRobinConfiguration,
  runsFollowers,
  storeConfiguration,
  type StoreConfiguration,
  type RoundRobinConfiguration,
} from './process-configuration.js';
export { PROCESS_VARIABLES } from './process-variables.js';
export { ConfigurationError, type Environment } from './read-environment.js';
export { TLS_MODES, type TlsMode } from './tls-variables.js';
export { backupConfiguration, migrateConfiguration, type MigrateConfiguration } from './tool-configuration.js';
export { type Address, type LogLevel, readAddresses, readTime, textOfAddresses, TIME_EXPECTED } from './values.js';
