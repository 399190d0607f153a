/** The program of each role. Supervisors of older releases expect these paths in a new build, so they must not change. */
import path from 'node:path';
import type { ProcessRole } from '@app/cluster-admin';

/** A cache runs the installed memcached instead. */
export type Entries = Readonly<Record<Exclude<ProcessRole, 'cache'>, string>>;

/** @param programs the `apps` directory of a build */
export function entriesIn(programs: string): Entries {
  return {
    gateway: path.join(programs, 'gateway', 'main.js'),
    store: path.join(programs, 'favorites-service', 'main.js'),
    cassandra: path.join(programs, 'cassandra', 'main.js'),
    'round-robin': path.join(programs, 'cluster', 'round-robin.js'),
  };
}
