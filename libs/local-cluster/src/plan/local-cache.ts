/** The cache of a local cluster: one memcached server per zone, which the supervisor runs directly. */
import { spawnSync } from 'node:child_process';
import type { PlannedProcess } from '@app/cluster-admin';
import { writeCacheNodes } from '@app/contracts';
import type { Environment } from '@app/environment';
import { CommandError } from '@app/terminal';
import type { ClusterPlan } from './cluster-plan.js';

/** The first version in which the meta commands are stable. */
const OLDEST_VERSION = '1.6.10';
const INSTALL =
  'install it with `apt-get install memcached` (Debian, Ubuntu), `dnf install memcached` (Fedora) or ' +
  '`brew install memcached` (macOS), or start without --cache';

/** @throws CommandError with installation advice, unless a suitable memcached is on the PATH */
export function requireMemcached(environment: Environment): void {
  const { error, stdout } = spawnSync('memcached', ['-V'], { env: environment, encoding: 'utf8', timeout: 10_000 });
  const version = error ? undefined : /^memcached (\d+\.\d+\.\d+)/.exec(stdout)?.[1];
  if (version !== undefined && version.localeCompare(OLDEST_VERSION, 'en', { numeric: true }) >= 0) return;
  const isMissing = (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
  const found = isMissing ? 'it is not on the PATH' : version ? `the PATH has version ${version}` : '`memcached -V` failed';
  throw new CommandError(`--cache needs memcached ${OLDEST_VERSION} or later, but ${found}: ${INSTALL}`);
}

export function memcachedArguments({ host, port }: PlannedProcess): string[] {
  // memcached needs `-u root` to run as root. Like the other processes, it runs as the supervisor's user.
  const user = process.getuid?.() === 0 ? ['-u', 'root'] : [];
  return ['-l', host, '-p', String(port), '-U', '0', '-t', '1', '-m', '64', ...user];
}

/** Returns the variables that point a gateway to the local caches. Without caches, an inherited TRIPTYCH_CACHE_NODES applies. */
export function cacheVariablesOf({ processes }: ClusterPlan): Environment {
  const nodes = processes.flatMap(({ role, zone, host, port }) => (role === 'cache' ? { zone: zone!, host, port } : []));
  return nodes.length === 0 ? {} : { TRIPTYCH_CACHE_NODES: writeCacheNodes(nodes), TRIPTYCH_CACHE_TLS_DIR: undefined };
}
