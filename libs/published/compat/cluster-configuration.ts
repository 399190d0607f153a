import { parseArgs } from 'node:util';
import {
  type ClusterConfiguration,
  ConfigurationError,
  type Environment,
  START_FLAGS,
  startConfiguration,
} from '@app/environment';

/**
 * Reads the configuration of a local cluster from a command line. Flags take precedence over variables.
 * @param flags for example `['--zones', '3', '--fresh']`
 * @throws ConfigurationError
 */
export function clusterConfiguration(flags: readonly string[], environment: Environment): ClusterConfiguration {
  const { key, ...values } = parse(flags);
  return startConfiguration({ 'key-file': key, ...values }, environment);
}

function parse(args: readonly string[]): Record<string, unknown> {
  const types = Object.entries(START_FLAGS).map(([flag, { value }]) => [flag, { type: value ? 'string' : 'boolean' }] as const);
  try {
    return parseArgs({ args: [...args], options: { ...Object.fromEntries(types), key: { type: 'string' } } }).values;
  } catch (error) {
    const fault = (error as Error).message.split(/[.\n]/)[0];
    throw new ConfigurationError(`${fault}: expected ${types.map(([flag]) => `--${flag}`).join(', ')}`);
  }
}
