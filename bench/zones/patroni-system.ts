/**
 * What a Nest team would run to survive the loss of a zone. Each zone has PostgreSQL under Patroni, a member of etcd, a Nest process,
 * and a HAProxy that connects the Nest process to the primary. The settings favor a short failover over stability.
 */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { newCredential } from '@app/certificates';
import { retried } from '@app/runtime';
import { lacks } from '../../test/support/capability.js';
import { whyNoNamespaces } from '../../test/support/hosts/host-network.js';
import { send } from '../../test/support/load/timed-load.js';
import { MARK_TABLES, TABLE } from '../comparison/postgres-favorites.js';
import { NOBODY, programOf, whyNoPostgres } from '../comparison/postgres-group.js';
import { HEALTHY, type System } from './region.js';
import { API_PORT, quoted, type Zone } from './zone.js';

const [POSTGRES_PORT, PATRONI_PORT, HAPROXY_PORT, ETCD_PORT, ETCD_PEER_PORT] = [5432, 8008, 5000, 2379, 2380];

/** The settings of Patroni that all members share. */
const TUNING = {
  // The lowest values that Patroni's manual allows.
  ttl: 20,
  loop_wait: 1,
  // The highest that `loop_wait + 2 * retry_timeout <= ttl` allows, so that the primary outlasts an election in etcd.
  retry_timeout: 9,
  // The strict mode would also wait for a standby after a promotion.
  synchronous_mode: true,
  postgresql: {
    use_pg_rewind: true,
    parameters: {
      ssl: 'on',
      shared_buffers: '256MB',
      max_wal_size: '8GB',
      // Commits wait for a silent standby until this timeout. The default is 60 s.
      wal_sender_timeout: '1s',
      // Shrinks the page images that follow a checkpoint.
      wal_compression: 'on',
    },
  },
} as const;

const haproxyConfiguration = (zones: readonly Zone[]): string => `
defaults
  mode tcp
  timeout connect 500ms
  timeout check 1s
  timeout client 1h
  timeout server 1h
listen primary
  bind 127.0.0.1:${HAPROXY_PORT}
  option httpchk OPTIONS /primary
  default-server check port ${PATRONI_PORT} inter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
${zones.map(({ name, address }) => `  server ${name} ${address}:${POSTGRES_PORT}\n`).join('')}`;

function patroniConfiguration({ name, address }: Zone, directory: string, password: string): object {
  const tls = { ssl_cert_file: path.join(directory, 'server.crt'), ssl_key_file: path.join(directory, 'server.key') };
  return {
    scope: 'favorites',
    name,
    restapi: { listen: `${address}:${PATRONI_PORT}`, connect_address: `${address}:${PATRONI_PORT}` },
    // Patroni uses only the member of etcd in its own zone, so it never waits for the member in a failed zone.
    // With etcd's v3 API, an election renews the primary's lease, and a frozen leader of etcd can revoke valid leases when it resumes.
    etcd: { hosts: `127.0.0.1:${ETCD_PORT}`, use_proxies: true },
    bootstrap: { dcs: TUNING, initdb: [{ locale: 'C' }, { encoding: 'UTF8' }, 'no-sync'] },
    watchdog: { mode: 'off' },
    postgresql: {
      listen: `${address}:${POSTGRES_PORT}`,
      connect_address: `${address}:${POSTGRES_PORT}`,
      bin_dir: path.dirname(programOf('postgres')),
      data_dir: path.join(directory, name),
      pgpass: path.join(directory, `${name}.pgpass`),
      authentication: { superuser: { username: 'postgres', password }, replication: { username: 'replicator', password } },
      pg_hba: ['hostssl all all samenet scram-sha-256', 'hostssl replication all samenet scram-sha-256'],
      parameters: { ...tls, unix_socket_directories: '', password_encryption: 'scram-sha-256' },
      basebackup: { checkpoint: 'fast' },
    },
  };
}

const etcdCommand = ({ name, address }: Zone, zones: readonly Zone[]): string =>
  [
    `etcd --name=${name} --data-dir=etcd --enable-v2 --heartbeat-interval=50 --election-timeout=500`,
    `--listen-client-urls=http://127.0.0.1:${ETCD_PORT} --advertise-client-urls=http://127.0.0.1:${ETCD_PORT}`,
    `--listen-peer-urls=http://${address}:${ETCD_PEER_PORT} --initial-advertise-peer-urls=http://${address}:${ETCD_PEER_PORT}`,
    `--initial-cluster=${zones.map((zone) => `${zone.name}=http://${zone.address}:${ETCD_PEER_PORT}`).join(',')}`,
  ].join(' ');

/** Returns whether the zones or this system cannot run here. */
export const lacksZones = (): boolean => lacks('namespaces', whyNoNamespaces()) || lacks('patroni', whyNoPatroni());

function whyNoPatroni(): string | null {
  const versionFlags = { patroni: '--version', etcd: '--version', haproxy: '-v' };
  const missing = Object.entries(versionFlags).find(([program, flag]) => spawnSync(program, [flag]).status !== 0);
  return missing === undefined ? whyNoPostgres() : `${missing[0]} is not installed`;
}

export const patroniVersion = (): string => /\d+\.\d+/.exec(spawnSync('patroni', ['--version']).stdout.toString())![0];

export const PATRONI: System = {
  name: 'PostgreSQL',
  async deploy({ programs }, { zones, newAgent }) {
    // PostgreSQL does not run as root, so it cannot enter the directories of the hosts.
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-patroni-'));
    process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
    chownSync(directory, NOBODY, NOBODY);
    const write = (name: string, text: string): string => {
      const file = path.join(directory, name);
      writeFileSync(file, text, { mode: 0o600 });
      chownSync(file, NOBODY, NOBODY);
      return quoted(file);
    };
    const password = randomUUID();
    const { certificate, key } = newCredential(Date.now());
    write('server.crt', certificate);
    write('server.key', key);
    const asNobody = `setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups env --chdir=/ HOME=${quoted(directory)}`;
    const application = `${quoted(process.execPath)} ${quoted(path.join(programs, 'bench', 'peer-app.js'))}`;
    for (const zone of zones) {
      zone.host.environment = { ...zone.host.environment, PGPASSWORD: password, PGCONNECT_TIMEOUT: '2' };
      zone.servers = [
        etcdCommand(zone, zones),
        `${asNobody} patroni ${write(`${zone.name}.yml`, JSON.stringify(patroniConfiguration(zone, directory, password)))}`,
        `haproxy -db -f ${write('haproxy.cfg', haproxyConfiguration(zones))}`,
        `${application} patroni ${HAPROXY_PORT} ${zone.address} ${API_PORT}`,
      ];
      zone.start();
    }
    const first = zones[0]!;
    const sql = (command: string): Promise<string> =>
      first.run(programOf('psql'), `host=127.0.0.1 port=${HAPROXY_PORT} user=postgres`, '-XAtc', command);
    await retried(() => sql(TABLE), HEALTHY);

    async function requireHealthy(): Promise<Record<string, Zone>> {
      const agent = newAgent();
      const isOk = async (url: string): Promise<boolean> => (await send(agent, { method: 'GET', url })).failure === null;
      const zoneThatIs = async (role: string): Promise<Zone> => {
        for (const zone of zones) if (await isOk(`http://${zone.address}:${PATRONI_PORT}/${role}`)) return zone;
        throw new Error(`no member of Patroni passes /${role}`);
      };
      try {
        const [primary, standby] = [await zoneThatIs('primary'), await zoneThatIs('synchronous')];
        await zoneThatIs('asynchronous');
        for (const { url } of zones) if (!(await isOk(`${url}/v1/users/a/favorites?limit=1`))) throw new Error(`${url} fails`);
        // A member that has just resumed can report a role that it has lost, so the primary must agree.
        const standbys = await sql("SELECT application_name, sync_state FROM pg_stat_replication WHERE state = 'streaming'");
        const lines = standbys.split('\n');
        if (lines.length !== 2 || !lines.includes(`${standby.name}|sync`))
          throw new Error(`the streaming standbys are ${standbys}`);
        return { "primary's zone": primary, "standby's zone": standby };
      } finally {
        agent.destroy();
      }
    }

    return {
      untilHealthy: () => retried(requireHealthy, HEALTHY),
      async fill(workload) {
        writeFileSync(path.join(first.host.directory, 'lists.csv'), workload.csv());
        await sql('\\copy favorites (user_id, film_id, added_at, device) FROM lists.csv CSV HEADER');
        await sql(MARK_TABLES);
        await sql('VACUUM ANALYZE favorites');
      },
      checkpoint: async () => {
        await sql('CHECKPOINT');
      },
    };
  },
};
