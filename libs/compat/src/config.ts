/** `@app/config`: the names that it exported before it was split. New code imports the libraries below. */
export {
  type ClusterConfiguration,
  gatewayConfiguration,
  type GatewayConfiguration,
  roundRobinConfiguration,
  type RoundRobinConfiguration,
  storeConfiguration,
  type StoreConfiguration,
  ConfigurationError as ConfigurationRefused,
  type Environment,
  type Address,
  type LogLevel,
} from '@app/environment';
export { clusterConfiguration } from './cluster-configuration.js';
export { createLogger, type LoggerIdentity } from '@app/logging';
export { onStopSignals } from '@app/runtime';
