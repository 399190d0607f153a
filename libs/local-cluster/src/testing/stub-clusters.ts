/** Clusters whose processes are stubs. Each test has its own data directory, and everything is stopped after it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect } from 'vitest';
import type { ProcessRecord } from '@app/cluster-admin';
import { plainOutput } from '@app/terminal';
import type { ClusterOptions } from '../cluster-options.js';
import { type ClusterHandle, openCluster } from '../local-cluster.js';

/** `say` receives every line of output. */
export type StubOptions = Partial<ClusterOptions> & { readonly say?: (line: string) => void };

export const STUB = fileURLToPath(new URL('stub-child.mjs', import.meta.url));
/** Two zones with one node each: the smallest cluster that can lose a zone. */
export const ALL = ['round-robin', 'gateway-a', 'gateway-b', 'a1', 'b1'];
export const WARNING =
  'warning: 2 zones of 1 store node cannot survive losing a zone: 1 of 2 copies would remain, and a quorum is 2; use three zones or more';

/** Call this once in each spec file. The `stubs` arguments make processes misbehave; see stub-child.mjs. */
export function stubClusters() {
  const made: ClusterHandle[] = [];
  const place = {
    directory: '',
    /** The file to which the stubs write their events. */
    events: '',
    options: (stubs: NodeJS.ProcessEnv = {}, more: StubOptions = {}): ClusterOptions => ({
      zones: 2,
      nodesPerZone: 1,
      port: 0,
      dataDirectory: place.directory,
      entries: { gateway: STUB, store: STUB, cassandra: STUB, 'round-robin': STUB },
      environment: { PATH: process.env.PATH, STUB_EVENTS: place.events, ...stubs },
      output: plainOutput(more.say ?? (() => {})),
      ...more,
    }),
    /** Opens a cluster without starting its processes. */
    open: async (stubs?: NodeJS.ProcessEnv, more?: StubOptions): Promise<ClusterHandle> => {
      const one = await openCluster(place.options(stubs, more));
      made.push(one);
      return one;
    },
    cluster: async (stubs?: NodeJS.ProcessEnv, more?: StubOptions): Promise<ClusterHandle> => {
      const one = await place.open(stubs, more);
      await one.launch();
      return one;
    },
    /** Returns the error message of a failed start, or `accepted`. */
    refusal: async (stubs: NodeJS.ProcessEnv, more?: StubOptions): Promise<string> => {
      const line = await place.cluster(stubs, more).then(
        () => 'accepted',
        (error: Error) => error.message,
      );
      expect(line).not.toContain('\n');
      return line;
    },
  };
  beforeEach(() => {
    const parent = mkdtempSync(path.join(tmpdir(), 'triptych-cluster-'));
    place.directory = path.join(parent, 'data');
    place.events = path.join(parent, 'events');
  });
  afterEach(async () => {
    for (const one of made.splice(0)) await one.stopAtOnce();
    rmSync(path.dirname(place.events), { recursive: true, force: true });
  });
  return place;
}

export function record(one: ClusterHandle, name: string): ProcessRecord {
  const found = one.processes.find((candidate) => candidate.name === name);
  if (found === undefined) throw new Error(`no ${name}`);
  return found;
}
export const pidOf = (one: ClusterHandle, name: string) => record(one, name).pid ?? 0;
export const pids = (one: ClusterHandle) => one.processes.flatMap(({ pid }) => pid ?? []);
export const states = (one: ClusterHandle) => Object.fromEntries(one.processes.map(({ name, state }) => [name, state]));
