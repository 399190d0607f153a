/** The flags and variables of `triptych init`, `join` and `serve`. See docs/operate/hosts.md. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { ID_PATTERN } from '@app/contracts';
import { authOf, authVariables } from './auth-variables.js';
import { ConfigurationError, type Environment, readEnvironment } from './read-environment.js';
import { type Address, addresses, file, name, wholeNumber } from './values.js';
import { variable } from './variable.js';

const HOST_NAME = /^(?=.{1,253}$)(?![\d.]+$)\w[\w-]*(\.\w[\w-]*)*\.?$/;
const EVERY_ADDRESS = /^[0.:]+$/;

const advertise = variable('the host name or IP address at which other hosts reach this host, without a port', (text) => {
  const address = text.replace(/^\[(.*)\]$/, '$1');
  return (isIP(address) !== 0 || HOST_NAME.test(text)) && !EVERY_ADDRESS.test(address) ? address : undefined;
});

/** Shorter than other names, because the names of processes are derived from it. */
const zone = variable('1 to 100 characters of A-Z a-z 0-9 . _ ~ -', (text) =>
  ID_PATTERN.test(text) && text.length <= 100 ? text : undefined,
);

const addressVariables = { TRIPTYCH_ADVERTISE: advertise, TRIPTYCH_PORT: wholeNumber(1, 65_530).default(3000) };
export const WORKERS_MAX = 64;
const workerVariables = { TRIPTYCH_WORKERS: wholeNumber(1, WORKERS_MAX).optional() };
const newHostVariables = { ...addressVariables, ...workerVariables, TRIPTYCH_DATA: file, TRIPTYCH_ZONE: zone };

export interface HostAddress {
  readonly host: string;
  /** The HTTP port. The host also uses the next five ports. */
  readonly port: number;
}

export interface NewHost {
  readonly directory: string;
  readonly zone: string;
  readonly address: HostAddress;
  /** Undefined to choose the number from the machine's cores. */
  readonly workers?: number | undefined;
}

export interface NewCluster extends NewHost {
  readonly clusterId: string | undefined;
  /** The path or URL of the identity provider's keys, or null if access control is off. */
  readonly authKeys: string | null;
  /** The variables for all hosts that were given: the region, the store id and those for access control. */
  readonly variables: Readonly<Record<string, string>>;
}

const FLAGS = {
  data: 'TRIPTYCH_DATA',
  zone: 'TRIPTYCH_ZONE',
  advertise: 'TRIPTYCH_ADVERTISE',
  port: 'TRIPTYCH_PORT',
  workers: 'TRIPTYCH_WORKERS',
  cluster: 'TRIPTYCH_CLUSTER_ID',
  region: 'TRIPTYCH_REGION',
  storeId: 'TRIPTYCH_STORE_ID',
  authKeys: 'TRIPTYCH_AUTH_KEYS',
  authIssuer: 'TRIPTYCH_AUTH_ISSUER',
  authAudience: 'TRIPTYCH_AUTH_AUDIENCE',
} as const;
export type HostFlags = { readonly [Flag in keyof typeof FLAGS]?: string | undefined };

const addressOf = (read: z.infer<z.ZodObject<typeof addressVariables>>): HostAddress => ({
  host: read.TRIPTYCH_ADVERTISE,
  port: read.TRIPTYCH_PORT,
});
const newHostOf = (read: z.infer<z.ZodObject<typeof newHostVariables>>): NewHost => ({
  directory: read.TRIPTYCH_DATA,
  zone: read.TRIPTYCH_ZONE,
  address: addressOf(read),
  ...(read.TRIPTYCH_WORKERS !== undefined && { workers: read.TRIPTYCH_WORKERS }),
});

/** @throws ConfigurationError */
export const hostAddress = (flags: HostFlags, environment: Environment): HostAddress =>
  readEnvironment(z.object(addressVariables).transform(addressOf), ...withFlags(flags, environment));

/** @throws ConfigurationError */
export const workerCount = ({ workers }: HostFlags, environment: Environment): number =>
  readEnvironment(z.object(workerVariables), ...withFlags({ workers }, environment)).TRIPTYCH_WORKERS ?? 1;

/** @throws ConfigurationError */
export const joinConfiguration = (flags: HostFlags, environment: Environment): NewHost =>
  readEnvironment(z.object(newHostVariables).transform(newHostOf), ...withFlags(flags, environment));

const BUILT_IN_ONLY = "because only the built-in engine can enforce an application's rights";

/**
 * Reads what an application's replica needs before it enrolls, except for the credential, which no error may repeat.
 * @throws ConfigurationError
 */
export function replicaSettings(environment: Environment): { file: string | undefined; seeds: Address[] | undefined } {
  const schema = z.object({
    TRIPTYCH_CREDENTIAL_FILE: file.optional(),
    TRIPTYCH_ZONE: zone,
    TRIPTYCH_ADVERTISE: advertise.optional(),
    TRIPTYCH_ADMIN_SEEDS: addresses.optional(),
    TRIPTYCH_ENGINE: z.literal('triptych', `triptych, ${BUILT_IN_ONLY}`).optional(),
    TRIPTYCH_MIGRATE_TO: z.undefined(`no value, ${BUILT_IN_ONLY}`).optional(),
  });
  const read = readEnvironment(schema, environment);
  return { file: read.TRIPTYCH_CREDENTIAL_FILE, seeds: read.TRIPTYCH_ADMIN_SEEDS };
}

/**
 * @param flags `auth` is false for `--no-auth`
 * @throws ConfigurationError, also unless exactly one of the identity provider and `--no-auth` is given
 */
export function initConfiguration(flags: HostFlags & { readonly auth: boolean }, environment: Environment): NewCluster {
  const [given, names] = withFlags(flags, environment);
  const shared = { ...authVariables, TRIPTYCH_REGION: name.optional(), TRIPTYCH_STORE_ID: name.optional() };
  const variables = Object.fromEntries(Object.keys(shared).flatMap((key) => (given[key] ? [[key, given[key]]] : [])));
  const first = Object.keys(authVariables).find((key) => given[key]);
  if (!flags.auth && first !== undefined)
    throw new ConfigurationError(`--no-auth cannot be combined with ${names[first] ?? first}`);
  const schema = z
    .object({ ...newHostVariables, TRIPTYCH_CLUSTER_ID: name.optional(), ...shared })
    .transform((read, context): NewCluster => ({
      ...newHostOf(read),
      clusterId: read.TRIPTYCH_CLUSTER_ID,
      authKeys: authOf(read, context)?.keys ?? null,
      variables,
    }));
  const cluster = readEnvironment(schema, given, names);
  if (flags.auth && cluster.authKeys === null) {
    throw new ConfigurationError(
      'choose how the gateways authenticate users: give --auth-issuer, --auth-audience and --auth-keys of your identity ' +
        'provider, or --no-auth to let every caller read and change every list',
    );
  }
  return cluster;
}

/** Returns the variables with the flags applied, and the flag to name in an error about each variable. */
function withFlags(flags: HostFlags, environment: Environment): [Environment, Record<string, string>] {
  const variables = { ...environment };
  const names: Record<string, string> = {};
  for (const [key, variableName] of Object.entries(FLAGS)) {
    const value = flags[key as keyof HostFlags];
    const flag = `--${key.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)}`;
    // An empty variable counts as unset, but an empty flag is a mistake, such as an unset shell variable.
    if (value === '') throw new ConfigurationError(`${flag} is "": expected a value`);
    if (value !== undefined || !environment[variableName]) names[variableName] = flag;
    if (value !== undefined) variables[variableName] = value;
  }
  return [variables, names];
}
