/** The exports of `@app/config` from before it was split. New code should import the libraries below. */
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
