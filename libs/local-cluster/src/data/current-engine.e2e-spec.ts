/**
 * Tests starting a cluster with one engine in a data directory that has used both engines. The processes are stubs, so nothing
 * connects to the contact points.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Engine, EnginesRecord } from '@app/environment';
import { describe, expect, it, vi } from 'vitest';
import type { ClusterOptions } from '../cluster-options.js';
import { stubClusters } from '../testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();
const contactPoints = [{ host: '127.0.0.1', port: 9042 }];
const TRIPTYCH: Partial<ClusterOptions> = {};
const CASSANDRA: Partial<ClusterOptions> = { cassandra: { contactPoints, jars: null } };
const both = (from: Engine): Partial<ClusterOptions> => ({ migration: { from, contactPoints } });
const file = (): string => path.join(stubs.directory, 'engines.json');

/** Starts a cluster and stops it. @returns its warnings about engines */
async function run(options: Partial<ClusterOptions>): Promise<string[]> {
  const said: string[] = [];
  const cluster = await stubs.cluster({}, { zones: 1, ...options, say: (line) => said.push(line) });
  await cluster.stop();
  return said.filter((line) => line.includes('lists'));
}
const refusal = (options: Partial<ClusterOptions>): Promise<string> => stubs.refusal({}, { zones: 1, ...options });
/** Leaves the directory as `migrate` does after `serve new`. */
async function migrated(from: Engine, { writesBoth }: Pick<EnginesRecord, 'writesBoth'>): Promise<void> {
  const cluster = await stubs.open({}, { zones: 1, ...both(from) });
  const record: EnginesRecord = {
    clusterId: cluster.clusterId,
    serving: from === 'triptych' ? 'cassandra' : 'triptych',
    isChosen: true,
    writesBoth,
    contactPoints,
  };
  writeFileSync(file(), JSON.stringify(record));
  await cluster.stop();
}

describe('after a migration', () => {
  it('to Cassandra, refuses the store nodes with the command that works, also after starts that work', async () => {
    await migrated('triptych', { writesBoth: false });
    const line =
      `${stubs.directory} contains a cluster whose current lists are in cassandra. Because of a migration, triptych no longer receives all writes and would serve outdated lists: ` +
      `start it with npx triptych start --engine cassandra --contact-points 127.0.0.1:9042 --data ${stubs.directory}`;
    expect(await refusal(TRIPTYCH)).toBe(line);
    expect(await run(both('triptych'))).toEqual([]);
    expect(await refusal(TRIPTYCH)).toBe(line);
    expect(await run(CASSANDRA)).toEqual([]);
    expect(await refusal(TRIPTYCH)).toBe(line);
  });

  it('to Cassandra, refuses a local Cassandra, which would be empty', async () => {
    await migrated('triptych', { writesBoth: false });
    expect(await refusal({ cassandra: { contactPoints: null, jars: 'jars' } })).toContain(
      'A local Cassandra does not have its current lists',
    );
  });

  it('to the store nodes, refuses Cassandra', async () => {
    await migrated('cassandra', { writesBoth: false });
    expect(await refusal(CASSANDRA)).toContain(`start it with npx triptych start --engine triptych --data ${stubs.directory}`);
    expect(await run(TRIPTYCH)).toEqual([]);
  });

  it('forgets it with --fresh', async () => {
    await migrated('triptych', { writesBoth: false });
    expect(await run({ fresh: true })).toEqual([]);
    expect(existsSync(file())).toBe(false);
  });

  it('of an older version, opens the directory with either engine, and warns when the engine changes', async () => {
    await run(both('triptych'));
    rmSync(file(), { force: true });
    const warning = [expect.stringContaining('it is not recorded which engine has the current lists')];
    expect(await run(both('triptych'))).toEqual([]);
    expect(await run(TRIPTYCH)).toEqual(warning);
    expect(await run(CASSANDRA)).toEqual(warning);
    expect(await run(CASSANDRA)).toEqual([]);
  });

  it('refuses a damaged record, and ignores that of another cluster', async () => {
    await migrated('triptych', { writesBoth: false });
    const text = readFileSync(file(), 'utf8');
    writeFileSync(file(), text.slice(1));
    expect(await refusal(TRIPTYCH)).toContain('engines.json is damaged');
    writeFileSync(file(), JSON.stringify({ ...(JSON.parse(text) as EnginesRecord), clusterId: 'another' }));
    expect(await refusal(TRIPTYCH)).toBe('accepted');
  });
});

describe('during a migration', () => {
  it('refuses the engine that the lists have not moved to yet', async () => {
    await run(both('cassandra'));
    expect(await refusal(TRIPTYCH)).toContain('current lists are in cassandra');
    expect(await run(CASSANDRA)).toEqual([]);
  });

  it('accepts either engine while both get the writes, and from then on only that one', async () => {
    await migrated('triptych', { writesBoth: true });
    expect(await run(TRIPTYCH)).toEqual([expect.stringContaining('cassandra served the lists until now')]);
    expect(await refusal(CASSANDRA)).toContain('current lists are in triptych');
  });

  it('rules out no engine by a start that fails', async () => {
    const fails = async (options: Partial<ClusterOptions>): Promise<void> => {
      const { entries } = stubs.options();
      expect(
        await refusal({ ...options, entries: { ...entries, gateway: path.join(stubs.directory, 'missing.mjs') } }),
      ).toContain('during the start');
    };
    await run(TRIPTYCH);
    await fails(both('cassandra'));
    expect(await run(TRIPTYCH)).toEqual([]);
    await migrated('triptych', { writesBoth: true });
    await fails(CASSANDRA);
    expect(await refusal(TRIPTYCH)).toBe('accepted');
  });
});
