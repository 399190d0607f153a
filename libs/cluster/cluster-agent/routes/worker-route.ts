/** The call by which a host registers its further workers. A store node's workers are store nodes, and a gateway's are gateways. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type NamedProcess, type RegisteredWorkers } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { WORKERS_MAX } from '@app/environment';
import type { ClusterState } from '../cluster-state.js';
import { Fingerprint } from '../enrollment.js';
import { callerWith, isRemoved, processesIn, removalOf } from '../principals.js';
import { usedNames } from '../process-names.js';
import { change, type StateChanges } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';

export function workerRoute(agent: StoreAgent): AdminRoute {
  const { state } = agent;
  return adminRoute(ADMIN_API.registerWorkers, {
    description: "Sets the keys of the calling process's further workers, and revokes its other workers.",
    access: 'process',
    body: z.object({ keys: z.array(Fingerprint).max(WORKERS_MAX - 1) }),
    async handle({ keys }, _, caller): Promise<RegisteredWorkers> {
      const first = (): NamedProcess => {
        const process = processesIn(state).find(({ key, workerOf }) => key === caller.key && workerOf === undefined);
        if (process === undefined)
          throw new TriptychError('ACCESS_DENIED', 'only the first worker of a host can register workers');
        return process;
      };
      // A host that restarts during an outage changes nothing, and needs no majority.
      if (Object.keys(changesFor(state, first(), keys)).length > 0) {
        await agent.refresh();
        await agent.write(changesFor(state, first(), keys));
      }
      const workers = workersOf(state, first());
      const names = keys.map((wanted) => workers.find(({ key }) => key === wanted)?.name ?? null);
      return { names, entries: state.entriesFor(first().role) };
    },
  });
}

const workersOf = (state: ClusterState, { name }: NamedProcess): NamedProcess[] =>
  processesIn(state).filter(({ workerOf }) => workerOf === name);

function changesFor(state: ClusterState, first: NamedProcess, keys: readonly string[]): StateChanges {
  const { name: workerOf, role, zone } = first;
  const used = usedNames(state);
  let number = 2;
  const entryFor = (key: string): StateChanges => {
    while (used.has(`${workerOf}-w${number}`)) number++;
    return change(`process/${workerOf}-w${number++}`, { role, zone, key, address: null, workerOf });
  };
  const isNew = (key: string): boolean => callerWith(state, key).role === 'anonymous' && !isRemoved(state, key);
  const dropped = workersOf(state, first).filter(({ key }) => !keys.includes(key));
  return Object.assign({}, ...dropped.map(removalOf), ...[...new Set(keys)].filter(isNew).map(entryFor)) as StateChanges;
}
