/** Determines how an existing application reaches its cluster: from its options, or from the directory of `triptych join`. */
import path from 'node:path';
import { ConfigurationError, type GatewayConfiguration, gatewayConfiguration } from '@app/environment';
import { applicationVariables } from '@app/host';
import { connectionOptionsOf } from '../configuration/configuration-providers.js';
import type { JoinedOptions, TriptychModuleOptions } from '../store/triptych-options.js';

/** Injects the `Placement`. */
export const PLACEMENT = Symbol.for('triptych.placement');

export interface Placement {
  readonly connection: TriptychModuleOptions;
  /** Null unless the application has joined the cluster. */
  readonly host: GatewayConfiguration | null;
}

/** @throws ConfigurationError or UsageError */
export function placementOf(options: TriptychModuleOptions | JoinedOptions): Placement {
  const { data, seeds } = options as Partial<TriptychModuleOptions & JoinedOptions>;
  if (!('data' in options) || (data === undefined && seeds !== undefined))
    return { connection: options as TriptychModuleOptions, host: null };
  if (seeds !== undefined) throw new ConfigurationError('TriptychModule takes either the option data or seeds, not both');
  if (typeof data !== 'string' || data === '')
    throw new ConfigurationError(
      `the data option of TriptychModule is ${JSON.stringify(data)}: expected the directory that triptych join created. In a test, use withMemoryStore`,
    );
  const host = gatewayConfiguration(applicationVariables(path.resolve(data), process.env));
  return { connection: connectionOptionsOf(host), host };
}
