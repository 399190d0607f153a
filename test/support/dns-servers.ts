/** Runs Knot, PowerDNS and Unbound on loopback, for the zone `example.test`. None of them contacts any other host. */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { eventually } from './local-cluster.js';

const PDNS_SCHEMA = '/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql';
const missing = ['/usr/sbin/knotd', '/usr/sbin/pdns_server', PDNS_SCHEMA, '/usr/sbin/unbound'].find((file) => !existsSync(file));
/** Why the servers cannot run here, or null. */
export const NO_DNS_SERVERS: string | null = missing === undefined ? null : `${missing} does not exist`;

const SECRET = randomBytes(32).toString('base64');
const KEY_NAME = 'ddns-key.api.eu.example.test';
/** The key that may update the zone. */
export const TSIG_KEY = `hmac-sha256:${KEY_NAME}:${SECRET}`;

const ZONE = `$ORIGIN example.test.
$TTL 60
@ IN SOA ns admin 1 3600 600 86400 1
@ IN NS ns
ns IN A 127.0.0.1
taken IN A 192.0.2.99
alias IN CNAME taken
`;

export interface DnsServer {
  readonly address: { readonly host: string; readonly port: number };
  /** Asks only this server. */
  readonly resolver: Resolver;
  end(): Promise<void>;
}

export const startKnot = (): Promise<DnsServer> =>
  start((directory, port, write) => {
    const settings = `server:
  listen: 127.0.0.1@${port}
  rundir: ${directory}
  udp-workers: 1
  tcp-workers: 2
  background-workers: 1
database:
  storage: ${directory}
key:
  - id: ${KEY_NAME}
    algorithm: hmac-sha256
    secret: ${SECRET}
acl:
  - id: triptych
    key: ${KEY_NAME}
    action: update
zone:
  - domain: example.test
    file: ${write('zone', ZONE)}
    acl: triptych
`;
    return ['/usr/sbin/knotd', '-c', write('knot.conf', settings)];
  });

export const startPowerDns = (): Promise<DnsServer> =>
  start((directory, port, write) => {
    const database = new DatabaseSync(path.join(directory, 'zones.db'));
    database.exec(readFileSync(PDNS_SCHEMA, 'utf8'));
    database.close();
    write(
      'pdns.conf',
      `launch=gsqlite3
gsqlite3-database=${directory}/zones.db
gsqlite3-dnssec=yes
local-address=127.0.0.1
local-port=${port}
socket-dir=${directory}
security-poll-suffix=
disable-syslog=yes
dnsupdate=yes
forward-dnsupdate=no
enable-lua-records=yes
`,
    );
    const pdnsutil = (...args: string[]) => execFileSync('pdnsutil', [`--config-dir=${directory}`, ...args], { stdio: 'pipe' });
    pdnsutil('load-zone', 'example.test', write('zone', ZONE));
    pdnsutil('import-tsig-key', KEY_NAME, 'hmac-sha256', SECRET);
    pdnsutil('set-meta', 'example.test', 'TSIG-ALLOW-DNSUPDATE', KEY_NAME);
    return ['/usr/sbin/pdns_server', `--config-dir=${directory}`];
  });

/** A caching resolver whose only source is `authority`. It rejects every name outside the zone. */
export const startUnbound = (authority: DnsServer): Promise<DnsServer> =>
  start((directory, port, write) => {
    const stub = (name: string): string => `stub-zone:\n  name: "${name}"\n  stub-addr: 127.0.0.1@${authority.address.port}\n`;
    const settings = `server:
  interface: 127.0.0.1@${port}
  outgoing-interface: 127.0.0.1
  do-ip6: no
  do-not-query-localhost: no
  module-config: "iterator"
  qname-minimisation: no
  local-zone: "." refuse
  local-zone: "example.test." transparent
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  directory: "${directory}"
${stub('example.test.')}${stub('.')}`;
    return ['/usr/sbin/unbound', '-d', '-c', write('unbound.conf', settings)];
  });

async function start(
  configure: (directory: string, port: number, write: (name: string, text: string) => string) => [string, ...string[]],
): Promise<DnsServer> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-dns-'));
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  const [program, ...args] = configure(directory, port, (name, text) => {
    writeFileSync(path.join(directory, name), text);
    return path.join(directory, name);
  });
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(child, 'exit');
  let log = '';
  child.stderr.on('data', (chunk) => (log = (log + String(chunk)).slice(-2_000)));
  const end = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true, force: true });
  };
  const resolver = new Resolver({ timeout: 2_000, tries: 2 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const responds = async (): Promise<boolean> => (await resolver.resolve4('taken.example.test').catch(() => [])).length > 0;
  await eventually(responds, 20_000, `${program} responds`).catch(async (error: Error) => {
    await end();
    throw new Error(`${error.message}\n${log}`);
  });
  return { address: { host: '127.0.0.1', port }, resolver, end };
}
