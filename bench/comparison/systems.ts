/** Starts each compared system with the lists of a workload: three API processes, and three copies of the data. */
import type { ChildProcess } from 'node:child_process';
import { globSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { LIVE_FILE } from '../../libs/store/src/adapters/lmdb-table.js';
import type { Bench } from '../bench.js';
import { type Hosts, startHosts } from '../hosts.js';
import { LockedFiles } from '../locked-files.js';
import { endProgram, type Server, startProgram } from '../targets.js';
import { fillPostgres } from './postgres-favorites.js';
import { startPostgresGroup } from './postgres-group.js';
import type { Workload } from './workload.js';

export interface FilledServer extends Server {
  /** Locks the current data in the page cache, or unlocks it. PostgreSQL keeps its data in its own memory. */
  keepInMemory?(isKept: boolean): void;
  /** Returns a function that tells whether every host has begun a checkpoint since this call. */
  nextCheckpoint?(): () => boolean;
}

/** Returns the log position of the newest checkpoint of a host's first store node, even if that is still being written. */
const newestCheckpoint = (directory: string): number =>
  Math.max(...readdirSync(path.join(directory, 'store')).map((name) => Number(/^checkpoint-(\d+)/.exec(name)?.[1] ?? -1)));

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
    const tables = (): string[] => globSync(path.join(place.directory, name, '**', LIVE_FILE));
    const keepInMemory = (isKept: boolean): void => locked.lock(isKept ? [process.execPath, ...tables()] : []);
    keepInMemory(true);
    const nextCheckpoint = (): (() => boolean) => {
      const before = hosts.directories.map(newestCheckpoint);
      return () => hosts.directories.every((directory, index) => newestCheckpoint(directory) > before[index]!);
    };
    return { ...hosts, keepInMemory, nextCheckpoint, stop: () => hosts.stop().finally(() => keepInMemory(false)) };
  } catch (error) {
    await hosts.stop();
    throw error;
  }
}

/**
 * `grow` adds three Nest processes.
 * @param settings additional lines of postgresql.conf
 */
export async function startPostgres(
  { programs }: Bench,
  workload: Workload,
  settings = '',
): Promise<Server & Pick<Hosts, 'grow'>> {
  const group = await startPostgresGroup(settings);
  const [urls, children]: [string[], ChildProcess[]] = [[], []];
  const startApplication = async (): Promise<void> => {
    const { url, child } = await startProgram(path.join(programs, 'bench', 'peer-app.js'), 'postgres', String(group.port));
    urls.push(url);
    children.push(child);
  };
  const server = {
    name: 'Nest + PostgreSQL',
    urls,
    pids: () => ({
      applications: children.map(({ pid }) => pid!),
      primary: group.pids.slice(0, 1),
      standbys: group.pids.slice(1),
    }),
    grow: async () => {
      await Promise.all([1, 2, 3].map(startApplication));
    },
    async stop() {
      await Promise.all(children.map(endProgram));
      await group.stop();
    },
  };
  try {
    await fillPostgres(group.port, workload);
    await server.grow();
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}
