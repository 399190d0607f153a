export { commandTo, type Program } from './command-to.js';
export { clusterConfiguration, type ClusterConfiguration } from './cluster-configuration.js';
export {
  gatewayConfiguration,
  type GatewayConfiguration,
  roundRobinConfiguration,
  type RoundRobinConfiguration,
  storeConfiguration,
  type StoreConfiguration,
} from './process-configuration.js';
export { PROCESS_VARIABLES } from './process-variables.js';
export { ConfigurationRefused, type Environment } from './read-environment.js';
export { TLS_MODES, type TlsMode } from './tls-variables.js';
export {
  backupConfiguration,
  type BackupConfiguration,
  cassandraConfiguration,
  migrateConfiguration,
  type MigrateConfiguration,
} from './tool-configuration.js';
export { type Address, type LogLevel, readTime, textOfAddresses, TIME_EXPECTED } from './values.js';
export type { CassandraSettings, Engine } from './engine-variables.js';
export { ENGINES_FILE, type EnginesRecord, readEnginesFile, writeEnginesFile } from './engines-file.js';
export { isLoopback } from './hosts.js';
export { backupLocation, localPath, localPathSetting } from './locations.js';
export { createLogger, type LoggerIdentity } from './logger.js';
export { releaseIn } from './release.js';
export { onStopSignals, STOP_SIGNALS } from './stop-signals.js';
export { type StartTracing, type TracingLogs, tracingOf } from './tracing.js';
export { type TracingSettings, tracingSettingsOf } from './tracing-variables.js';
export { unlessAborted } from './unless-aborted.js';
export { answerHelp, usageOfProcess } from './usage.js';
export { userName } from './user-name.js';
