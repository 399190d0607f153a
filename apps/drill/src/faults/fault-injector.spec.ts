import { afterEach, expect, it } from 'vitest';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { FaultInjector } from './fault-injector.js';
import type { UndoList } from './undo-list.js';
import type { Undo } from './undo.js';

const NAMES = ['a1', 'b1', 'c1'];
const injectors: FaultInjector[] = [];
afterEach(() => injectors.splice(0).forEach((injector) => injector.close()));

/** An injector for three store nodes, each of which sees who is dead. */
function scene() {
  const dead = new Set<string>();
  const processes = NAMES.map((name) => ({ name, role: 'store', zone: `zone-${name[0]}` }) as ProcessRecord);
  const cluster = {
    admin: async ({ name }: ProcessRecord) => {
      if (dead.has(name)) throw new Error('ECONNREFUSED');
      return {
        peers: Object.fromEntries(
          NAMES.filter((other) => other !== name).map((other) => [other, { state: dead.has(other) ? 'down' : 'up' }]),
        ),
      };
    },
  };
  const undoList = {
    add: () => {},
    undo: async (undos: readonly Undo[]) => undos.forEach((undo) => undo.kind === 'act' && dead.delete(undo.target)),
  };
  const injector = new FaultInjector(
    cluster as unknown as ClusterConnection,
    processes,
    undoList as unknown as UndoList,
    () => {},
    new AbortController().signal,
    async () => [],
    async (_directory, _action, target) => void dead.add(target),
  );
  injectors.push(injector);
  return { injector, dead };
}

it('a process that is back does not wait for those that another fault keeps away', async () => {
  const { injector, dead } = scene();
  const zone = await injector.begin({ kind: 'kill', target: 'c1' });
  const node = await injector.begin({ kind: 'kill', target: 'b1' });
  await injector.end(node);
  expect([[...dead], injector.notRecovered]).toEqual([['c1'], []]);
  await injector.end(zone);
  expect([[...dead], injector.notRecovered]).toEqual([[], []]);
});
