/** The scripts that a cluster runs, as absolute paths. */
import path from 'node:path';
import type { ProcessRole } from '@app/cluster-admin';

export type Entries = Readonly<Record<ProcessRole, string>>;

/** @param programs where the build puts a folder for each program: dist/apps */
export function entriesIn(programs: string): Entries {
  return {
    gateway: path.join(programs, 'gateway', 'main.js'),
    store: path.join(programs, 'favorites-service', 'main.js'),
    cassandra: path.join(programs, 'cassandra', 'main.js'),
    'round-robin': path.join(programs, 'cluster', 'round-robin.js'),
  };
}
