/** Which engine keeps the lists, and how to reach a Cassandra. */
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
  TRIPTYCH_CASSANDRA_KEYSPACE: variable('1 to 48 characters of a-z 0-9 _, the first one a letter', (text) =>
    /^[a-z][a-z0-9_]{0,47}$/.test(text) ? text : undefined,
  ).default('triptych'),
  TRIPTYCH_CASSANDRA_SCHEMA: oneOf('check', 'create').default('check'),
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
  /** Create keyspace and tables that are missing. */
  readonly createsSchema: boolean;
  readonly credentials?: { readonly user: string; readonly password: string };
  /** Absent: no TLS. */
  readonly tls?: {
    /** The authorities to trust, in PEM; undefined: those of Node. */
    readonly ca: string | undefined;
    /**
     * The DNS name that is sent, and that every certificate must have. Default: the node's address, or the name of a contact
     * point.
     */
    readonly serverName?: string;
    /** A client certificate and its key, in PEM. */
    readonly client?: { readonly cert: string; readonly key: string };
  };
}

/** Reads the files that the variables name. */
export function cassandraOf(read: z.infer<z.ZodObject<typeof cassandraVariables>>, context: z.RefinementCtx): CassandraSettings {
  const { TRIPTYCH_CASSANDRA_USER: user, TRIPTYCH_CASSANDRA_PASSWORD_FILE: passwordFile, TRIPTYCH_CASSANDRA_CA: ca } = read;
  const { TRIPTYCH_CASSANDRA_SERVER_NAME: serverName, TRIPTYCH_CASSANDRA_CERT: cert, TRIPTYCH_CASSANDRA_KEY: key } = read;
  const refuse = (name: keyof typeof cassandraVariables, message: string): void =>
    context.addIssue({ code: 'custom', path: [name], message });
  const textOf = (name: keyof typeof cassandraVariables, at: string): string => {
    try {
      return readFileSync(at, 'utf8');
    } catch (error) {
      refuse(name, `a file that can be read (${(error as Error).message})`);
      return '';
    }
  };
  if (user !== undefined && passwordFile === undefined)
    refuse('TRIPTYCH_CASSANDRA_PASSWORD_FILE', 'the file with the password of TRIPTYCH_CASSANDRA_USER');
  if (user === undefined && passwordFile !== undefined)
    refuse('TRIPTYCH_CASSANDRA_USER', 'the user whose password is in TRIPTYCH_CASSANDRA_PASSWORD_FILE');
  const needsTls = NEED_TLS.find((name) => read[name] !== undefined);
  if (needsTls !== undefined && read.TRIPTYCH_CASSANDRA_TLS === 'off') {
    refuse('TRIPTYCH_CASSANDRA_TLS', `on, because ${needsTls} is set`);
  }
  if (cert !== undefined && key === undefined) {
    refuse('TRIPTYCH_CASSANDRA_KEY', 'the file with the key of TRIPTYCH_CASSANDRA_CERT');
  }
  if (cert === undefined && key !== undefined) {
    refuse('TRIPTYCH_CASSANDRA_CERT', 'the file with the certificate of TRIPTYCH_CASSANDRA_KEY');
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
    ...(user !== undefined && { credentials: { user, password } }),
    ...(read.TRIPTYCH_CASSANDRA_TLS === 'on' && { tls: tlsOf() }),
  };
}

/** The engine that has the lists, and the one that they move to. */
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
    context.addIssue({ code: 'custom', path: ['TRIPTYCH_MIGRATE_TO'], message: 'the other engine than TRIPTYCH_ENGINE' });
  if (seeds === undefined)
    context.addIssue({ code: 'custom', path: ['TRIPTYCH_MIGRATE_SEEDS'], message: 'nodes of the engine that lists move to' });
  return { seeds: seeds ?? [], cassandra: to === 'cassandra' ? cassandraOf(read, context) : null };
}
