/** Starts each compared system with the lists of a workload: three API processes, and three copies of the data. */
import { globSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { LIVE_FILE } from '../../libs/store/src/adapters/lmdb-table.js';
import type { Bench } from '../bench.js';
import { type Hosts, startHosts } from '../hosts.js';
import { LockedFiles } from '../locked-files.js';
import { endProgram, type Server, startProgram } from '../targets.js';
import { fillPostgres } from './postgres-favorites.js';
import { startPostgresGroup } from './postgres-group.js';
import { fillRedis } from './redis-favorites.js';
import { startRedisGroup } from './redis-group.js';
import type { Workload } from './workload.js';

export interface FilledServer extends Server {
  /** Locks the current data in the page cache, or unlocks it. PostgreSQL and Redis keep their data in their own memory. */
  keepInMemory?(isKept: boolean): void;
}

export async function startFilledHosts(
  place: Pick<Bench, 'programs' | 'directory'>,
  name: string,
  workload: Workload,
  workers = 1,
): Promise<FilledServer & Hosts> {
  const hosts = await startHosts(place, name, workers);
  try {
    const [catalog, lists] = ['films.json', 'lists.csv'].map((file) => path.join(place.directory, name, file));
    writeFileSync(catalog!, JSON.stringify(workload.films));
    await hosts.triptych('catalog', 'import', catalog!);
    writeFileSync(lists!, workload.csv());
    await hosts.triptych('import', lists!);
    const locked = new LockedFiles();
    const tables = globSync(path.join(place.directory, name, '**', LIVE_FILE));
    const keepInMemory = (isKept: boolean): void => locked.lock(isKept ? [process.execPath, ...tables] : []);
    keepInMemory(true);
    return { ...hosts, keepInMemory, stop: () => hosts.stop().finally(() => keepInMemory(false)) };
  } catch (error) {
    await hosts.stop();
    throw error;
  }
}

export async function startPostgres({ programs }: Bench, workload: Workload): Promise<Server> {
  const group = await startPostgresGroup();
  return withApplications(programs, 'postgres', group, () => fillPostgres(group.port, workload));
}

export async function startRedis({ programs, directory }: Bench, workload: Workload): Promise<Server> {
  const group = await startRedisGroup(directory);
  return withApplications(programs, 'redis', group, () => fillRedis(group.port, workload));
}

async function withApplications(
  programs: string,
  database: 'postgres' | 'redis',
  group: Pick<Server, 'stop'> & { readonly port: number; readonly pids: () => number[] },
  fill: () => Promise<void>,
): Promise<Server> {
  try {
    await fill();
    const file = path.join(programs, 'bench', 'peer-app.js');
    const applications = await Promise.all([1, 2, 3].map(() => startProgram(file, database, String(group.port))));
    return {
      name: database === 'postgres' ? 'Nest + PostgreSQL' : 'Nest + Redis',
      urls: applications.map(({ url }) => url),
      pids: () => ({ applications: applications.map(({ child }) => child.pid!), database: group.pids() }),
      async stop() {
        await Promise.all(applications.map(({ child }) => endProgram(child)));
        await group.stop();
      },
    };
  } catch (error) {
    await group.stop();
    throw error;
  }
}
