/** The variables that select the storage engine and configure the connection to Cassandra. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { z } from 'zod';
import { type Address, addresses, file, oneOf, someText } from './values.js';
import { variable } from './variable.js';

export const ENGINES = ['triptych', 'cassandra'] as const;
export type Engine = (typeof ENGINES)[number];

export const engine = oneOf(...ENGINES);

export const cassandraVariables = {
  TRIPTYCH_CASSANDRA_DATACENTER: someText.default('datacenter1'),
  TRIPTYCH_CASSANDRA_KEYSPACE: variable('1 to 48 characters of a-z 0-9 _, starting with a letter', (text) =>
    /^[a-z][a-z0-9_]{0,47}$/.test(text) ? text : undefined,
  ).default('triptych'),
  TRIPTYCH_CASSANDRA_SCHEMA: oneOf('check', 'create').default('check'),
  TRIPTYCH_CASSANDRA_DURABILITY: oneOf('commit', 'periodic').default('commit'),
  TRIPTYCH_CASSANDRA_USER: someText.optional(),
  TRIPTYCH_CASSANDRA_PASSWORD_FILE: file.optional(),
  TRIPTYCH_CASSANDRA_TLS: oneOf('off', 'on').default('off'),
  TRIPTYCH_CASSANDRA_CA: file.optional(),
  TRIPTYCH_CASSANDRA_SERVER_NAME: variable('a DNS name', (text) =>
    /^[\w.-]+$/.test(text) && isIP(text) === 0 ? text : undefined,
  ).optional(),
  TRIPTYCH_CASSANDRA_CERT: file.optional(),
  TRIPTYCH_CASSANDRA_KEY: file.optional(),
};

const NEED_TLS = [
  'TRIPTYCH_CASSANDRA_CA',
  'TRIPTYCH_CASSANDRA_SERVER_NAME',
  'TRIPTYCH_CASSANDRA_CERT',
  'TRIPTYCH_CASSANDRA_KEY',
] as const;

export interface CassandraSettings {
  readonly datacenter: string;
  readonly keyspace: string;
  readonly createsSchema: boolean;
  /** `periodic` accepts nodes that acknowledge writes before they are on disk. Default: `commit`. */
  readonly durability?: 'commit' | 'periodic';
  readonly credentials?: { readonly user: string; readonly password: string };
  /** Absent if TLS is off. */
  readonly tls?: {
    /** The trusted CA certificates in PEM format. If undefined, Node's built-in ones are used. */
    readonly ca: string | undefined;
    readonly serverName?: string;
    /** A client certificate and its private key, in PEM format. */
    readonly client?: { readonly cert: string; readonly key: string };
  };
}

/** Validates the Cassandra variables, and reads the files that they name. */
export function cassandraOf(read: z.infer<z.ZodObject<typeof cassandraVariables>>, context: z.RefinementCtx): CassandraSettings {
  const { TRIPTYCH_CASSANDRA_USER: user, TRIPTYCH_CASSANDRA_PASSWORD_FILE: passwordFile, TRIPTYCH_CASSANDRA_CA: ca } = read;
  const { TRIPTYCH_CASSANDRA_SERVER_NAME: serverName, TRIPTYCH_CASSANDRA_CERT: cert, TRIPTYCH_CASSANDRA_KEY: key } = read;
  const refuse = (name: keyof typeof cassandraVariables, message: string): void =>
    context.addIssue({ code: 'custom', path: [name], message });
  const textOf = (name: keyof typeof cassandraVariables, at: string): string => {
    try {
      return readFileSync(at, 'utf8');
    } catch (error) {
      refuse(name, `a readable file (${(error as Error).message})`);
      return '';
    }
  };
  if (user !== undefined && passwordFile === undefined)
    refuse('TRIPTYCH_CASSANDRA_PASSWORD_FILE', 'the password file for TRIPTYCH_CASSANDRA_USER');
  if (user === undefined && passwordFile !== undefined)
    refuse('TRIPTYCH_CASSANDRA_USER', 'the user whose password is in TRIPTYCH_CASSANDRA_PASSWORD_FILE');
  const needsTls = NEED_TLS.find((name) => read[name] !== undefined);
  if (needsTls !== undefined && read.TRIPTYCH_CASSANDRA_TLS === 'off') {
    refuse('TRIPTYCH_CASSANDRA_TLS', `on, because ${needsTls} is set`);
  }
  if (cert !== undefined && key === undefined) {
    refuse('TRIPTYCH_CASSANDRA_KEY', 'the private key file for TRIPTYCH_CASSANDRA_CERT');
  }
  if (cert === undefined && key !== undefined) {
    refuse('TRIPTYCH_CASSANDRA_CERT', 'the certificate file for TRIPTYCH_CASSANDRA_KEY');
  }
  const tlsOf = (): NonNullable<CassandraSettings['tls']> => ({
    ca: ca === undefined ? undefined : textOf('TRIPTYCH_CASSANDRA_CA', ca),
    ...(serverName !== undefined && { serverName }),
    ...(cert && key && { client: { cert: textOf('TRIPTYCH_CASSANDRA_CERT', cert), key: textOf('TRIPTYCH_CASSANDRA_KEY', key) } }),
  });
  const password =
    user === undefined || passwordFile === undefined
      ? ''
      : textOf('TRIPTYCH_CASSANDRA_PASSWORD_FILE', passwordFile).replace(/\r?\n$/, '');
  return {
    datacenter: read.TRIPTYCH_CASSANDRA_DATACENTER,
    keyspace: read.TRIPTYCH_CASSANDRA_KEYSPACE,
    createsSchema: read.TRIPTYCH_CASSANDRA_SCHEMA === 'create',
    ...(read.TRIPTYCH_CASSANDRA_DURABILITY === 'periodic' && { durability: 'periodic' }),
    ...(user !== undefined && { credentials: { user, password } }),
    ...(read.TRIPTYCH_CASSANDRA_TLS === 'on' && { tls: tlsOf() }),
  };
}

export const migrationVariables = {
  TRIPTYCH_ENGINE: engine.default('triptych'),
  TRIPTYCH_MIGRATE_TO: engine.optional(),
  TRIPTYCH_MIGRATE_SEEDS: addresses.optional(),
};

export function migrationOf(
  read: z.infer<z.ZodObject<typeof cassandraVariables & typeof migrationVariables>>,
  context: z.RefinementCtx,
): { readonly seeds: readonly Address[]; readonly cassandra: CassandraSettings | null } | null {
  const { TRIPTYCH_MIGRATE_TO: to, TRIPTYCH_MIGRATE_SEEDS: seeds } = read;
  if (to === undefined) return null;
  if (to === read.TRIPTYCH_ENGINE)
    context.addIssue({ code: 'custom', path: ['TRIPTYCH_MIGRATE_TO'], message: 'an engine other than TRIPTYCH_ENGINE' });
  if (seeds === undefined)
    context.addIssue({ code: 'custom', path: ['TRIPTYCH_MIGRATE_SEEDS'], message: 'the nodes of the migration target' });
  return { seeds: seeds ?? [], cassandra: to === 'cassandra' ? cassandraOf(read, context) : null };
}
