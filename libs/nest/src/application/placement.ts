/** Determines how an existing application reaches its cluster: from its options, its credential, or the directory of `triptych join`. */
import path from 'node:path';
import { ConfigurationError, type GatewayConfiguration, gatewayConfiguration } from '@app/environment';
import { applicationVariables, hasCredential, replicaConfiguration } from '@app/host';
import { connectionOptionsOf } from '../configuration/configuration-providers.js';
import type { JoinedOptions, ReplicaOptions, TriptychModuleOptions } from '../store/triptych-options.js';

/** Injects the `Placement`. */
export const PLACEMENT = Symbol.for('triptych.placement');

export interface Placement {
  readonly connection: TriptychModuleOptions;
  /** Null unless the application has joined the cluster. */
  readonly host: GatewayConfiguration | null;
}

/** @throws ConfigurationError or UsageError */
export function placementOf(options: TriptychModuleOptions | JoinedOptions | ReplicaOptions): Placement | Promise<Placement> {
  const { data, seeds } = options as Partial<TriptychModuleOptions & JoinedOptions>;
  if (hasCredential(process.env)) {
    if (data !== undefined || seeds !== undefined)
      throw new ConfigurationError("with an application's credential, TriptychModule takes neither the option data nor seeds");
    return replicaConfiguration(process.env).then((host) => ({ connection: connectionOptionsOf(host), host }));
  }
  if (!('data' in options || 'seeds' in options))
    throw new ConfigurationError(
      'TriptychModule needs TRIPTYCH_CREDENTIAL, TRIPTYCH_CREDENTIAL_FILE or the option seeds. In a test, use withMemoryStore',
    );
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
