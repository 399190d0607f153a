/**
 * Runs a PostgreSQL primary and two standbys on free loopback ports. A commit waits until the primary and one standby have synced it,
 * and all connections use TLS, as in Triptych.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { appendFileSync, chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import pg from 'pg';
import { newCredential } from '@app/certificates';
import { retried } from '@app/runtime';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { ended, endWithParent } from '../../test/support/child-processes.js';
import { postgresOptions } from './postgres-favorites.js';

const HOST = '127.0.0.1';
const READY = { intervalMs: 100, timeoutMs: 60_000 };
/** PostgreSQL does not run as root, so a benchmark that runs as root starts it as `nobody`. */
export const NOBODY = 65_534;
const OWNER = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : null;
/** The table fits in the buffers, and no checkpoint is forced during a measurement. All other settings are the defaults. */
const SETTINGS = `
listen_addresses = '${HOST}'
unix_socket_directories = ''
ssl = on
shared_buffers = 512MB
max_wal_size = 8GB
synchronous_standby_names = 'ANY 1 (*)'
`;

export interface PostgresGroup {
  readonly port: number;
  /** The postmasters, starting with the primary's. */
  readonly pids: readonly number[];
  stop(): Promise<void>;
}

/** Debian installs the server's programs outside the PATH. */
export function programOf(name: string): string {
  const versions = existsSync('/usr/lib/postgresql') ? readdirSync('/usr/lib/postgresql') : [];
  const files = versions.toSorted((a, b) => Number(b) - Number(a)).map((version) => `/usr/lib/postgresql/${version}/bin/${name}`);
  return files.find((file) => existsSync(file)) ?? name;
}

/** Returns why PostgreSQL cannot run here, or null if it can. */
export const whyNoPostgres = (): string | null =>
  spawnSync(programOf('postgres'), ['--version']).status === 0 ? null : 'the PostgreSQL server is not installed';

export const postgresVersion = (): string => /\d+/.exec(execFileSync(programOf('postgres'), ['--version']).toString())![0];

export async function startPostgresGroup(moreSettings = ''): Promise<PostgresGroup> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-postgres-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const own = (file: string): void => {
    if (OWNER) chownSync(file, OWNER.uid, OWNER.gid);
  };
  const writeSecret = (name: string, text: string): void => {
    writeFileSync(path.join(directory, name), text, { mode: 0o600 });
    own(path.join(directory, name));
  };
  own(directory);
  // The clients in this process and in its children read the variable.
  const password = (process.env['PGPASSWORD'] = randomUUID());
  const options = { cwd: directory, env: { PATH: process.env['PATH'], HOME: directory, PGPASSWORD: password }, ...OWNER };
  const port = await freePortBlock(HOST, 3);
  const servers: ChildProcess[] = [];
  const start = (data: string): void => {
    servers.push(
      spawn(programOf('postgres'), ['-D', data, '-p', String(port + servers.length)], { ...options, stdio: 'ignore' }),
    );
    endWithParent(servers.at(-1)!, 'SIGQUIT');
  };
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => ended(server, () => server.kill('SIGQUIT'))));
  };
  try {
    writeSecret('password', password);
    const access = ['-U', 'postgres', '--auth=scram-sha-256', '--pwfile=password'];
    execFileSync(programOf('initdb'), ['-D', 'primary', ...access, '--locale=C', '--no-sync'], options);
    appendFileSync(path.join(directory, 'primary/postgresql.conf'), `${SETTINGS}${moreSettings}\n`);
    const { certificate, key } = newCredential(Date.now());
    writeSecret('primary/server.crt', certificate);
    writeSecret('primary/server.key', key);
    start('primary');
    await untilStandbys(port, 0);
    for (const standby of ['standby1', 'standby2']) {
      const source = `host=${HOST} port=${port} user=postgres sslmode=require application_name=${standby}`;
      execFileSync(programOf('pg_basebackup'), ['-d', source, '-D', standby, '-R', '--checkpoint=fast', '--no-sync'], options);
      start(standby);
    }
    await untilStandbys(port, 2);
  } catch (error) {
    await stop();
    throw error;
  }
  return { port, pids: servers.map(({ pid }) => pid!), stop };
}

function untilStandbys(port: number, count: number): Promise<void> {
  return retried(async () => {
    const client = new pg.Client(postgresOptions(port));
    await client.connect();
    try {
      const { rowCount } = await client.query("SELECT FROM pg_stat_replication WHERE sync_state = 'quorum'");
      if (rowCount !== count) throw new Error(`PostgreSQL has ${rowCount} synchronous standbys instead of ${count}`);
    } finally {
      await client.end();
    }
  }, READY);
}
