import { expect, it } from 'vitest';
import type { AdminCall } from '@app/admin-api';
import type { AdminConnection, ProcessRecord } from '@app/cluster-admin';
import { ConsoleRegions, readLinkedRegions, type SupervisedRegion } from './console-regions.js';

/** Regions with one store node and one gateway each. `rules` has the peers that each process holds messages for. */
function world(...names: string[]) {
  const rules = new Map<string, string>();
  let pid = 0;
  const regions = names.map((name): SupervisedRegion => {
    const process = (role: string) => ({ name: role, role, region: name, zone: 'a', pid: ++pid, adminPort: 1, state: 'running' });
    const processes = [process('store'), process('gateway')] as ProcessRecord[];
    const link = { reachable: false, state: 'serving', watermarkMs: 5_000, progress: 1, problem: null };
    const links = names.filter((other) => other !== name).map((other) => ({ name: other, clusterId: `id-${other}`, ...link }));
    const admin = async ({ role }: ProcessRecord, { method, path, body }: AdminCall) => {
      if (path === 'regions') return { name, clusterId: `id-${name}`, state: 'serving', epoch: 2, links };
      if (path === 'state') return {};
      if (method === 'DELETE') return rules.delete(path);
      rules.set(`faults/${++pid}`, `${name} ${role}: ${(body as { peer: string[] }).peer.join()}`);
      return { id: String(pid) };
    };
    const connection = { admin, status: async () => ({ processes }) } as unknown as AdminConnection;
    return { name, clusterId: `id-${name}`, processes, connection, act: async () => [], consoleUrl: name, tvUrl: null };
  });
  return { regions, all: new ConsoleRegions(regions), rules: () => [...rules.values()].sort() };
}

it('cuts a region off in both directions, leaves the other links alone, and heals it', async () => {
  const { all, rules } = world('us', 'eu', 'asia');
  await expect(all.carryOut('cut', 'eu', false)).rejects.toThrow('--faults');
  await all.carryOut('cut', 'eu', true);
  expect(rules()).toEqual(['asia store: id-eu', 'eu store: id-us,id-asia', 'us store: id-eu']);
  await all.carryOut('heal', 'eu', true);
  expect(rules()).toEqual([]);
});

it('shows a region as cut off if it reaches none of the regions that respond, whoever cut the links', async () => {
  const { regions, all } = world('us', 'eu');
  expect((await all.read(regions[0]!.connection))[0]).toMatchObject({ name: 'us', isOwn: true, state: 'cut off' });
  Object.assign(regions[1]!.connection, { admin: () => Promise.reject(new Error('timed out')) });
  expect((await all.read(regions[0]!.connection)).map(({ state }) => state)).toEqual(['up', 'unreachable']);
});

it("shows a deployment's linked regions without controls, and nothing if it has no links", async () => {
  expect(await readLinkedRegions(world('us').regions[0]!.connection)).toEqual([]);
  expect(await readLinkedRegions(world('us', 'eu').regions[0]!.connection)).toMatchObject([
    { name: 'us', isOwn: true, pages: null, links: [{ name: 'eu', isReachable: false, watermark: { atMs: 5_000 } }] },
    { name: 'eu', state: 'unreachable', pages: null },
  ]);
});
