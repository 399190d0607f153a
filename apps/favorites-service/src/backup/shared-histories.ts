/** Keeps the records of backups in the cluster state, so that they outlive the replacement of every node. */
import { Inject, Injectable } from '@nestjs/common';
import { ADMIN_API, callTo } from '@app/admin-api';
import { change, CLUSTER_AGENT, type StoreAgent } from '@app/cluster-agent';
import type { HistoryRecord, TriptychError } from '@app/contracts';
import { hostsIn, recordedLocation } from '@app/store';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { CreatedNode } from '@app/store/server';
import { pollTimers, repeat } from '@app/time';
import { lastRunIn } from './backup-runner.js';

/** A copy needs longer than this to become ready, so it is accepted before the next host is moved. */
const CHECK_EVERY_MS = 3_000;
/** The id of the record that stands for the runs of 0.4.0. It is never stored. */
const UNRECORDED = 'schedule';
const IS_COPY = callTo(ADMIN_API.directoryOrigin, { timeoutMs: CHECK_EVERY_MS });

@Injectable()
export class SharedHistories {
  constructor(
    @Inject(CLUSTER_AGENT.store) agent: StoreAgent | null,
    @Inject(RUNNING_NODE) private readonly running: CreatedNode,
    transport: StoreTransport,
  ) {
    if (agent === null) return;
    running.backupMemory.shared = {
      records: () => recordsIn(agent),
      write: (records) => write(agent, records),
      restoredFrom: () => agent.state.get('restore')?.point,
    };
    transport.onListening(() => {
      const check = (): void => {
        if (this.isCopy) this.#acceptIfMoved(agent).catch((err: unknown) => agent.log.warn({ err }, 'could not accept the copy'));
      };
      transport.onDraining(repeat(pollTimers(agent.clock), () => CHECK_EVERY_MS, check));
    });
  }

  get isCopy(): boolean {
    return this.running.backupMemory.isCopy;
  }

  /** A copied directory has only been moved if it runs among the original hosts. */
  async #acceptIfMoved(agent: StoreAgent): Promise<void> {
    const hosts = hostsIn(this.running.node.ring().members);
    const isOriginal = (name: string): Promise<boolean> =>
      agent.call(name, IS_COPY).then(
        ({ isCopy }) => !isCopy,
        // 0.4.0 lacks the route.
        ({ code }: TriptychError) => code === 'ROUTE_UNKNOWN',
      );
    const originals = (await Promise.all(hosts.map(({ node }) => isOriginal(node)))).filter(Boolean);
    if (2 * originals.length >= hosts.length && originals.length > 0) this.running.backupMemory.acceptDirectory();
  }
}

function recordsIn({ state }: StoreAgent): HistoryRecord[] {
  const records = state.list('backup-history').map(([, record]) => record);
  const location = recordedLocation(state.get('backup-schedule')?.to ?? '');
  if (!lastRunIn(state)?.coveredMs || records.some((one) => one.location === location)) return records;
  // The runs of 0.4.0 have left no record, but their history must not vanish unnoticed either.
  return [...records, { id: UNRECORDED, location, number: 1, marks: [], isInherited: true }];
}

async function write(agent: StoreAgent, records: readonly HistoryRecord[]): Promise<void> {
  const changed = records.filter(
    (one) => one.id !== UNRECORDED && JSON.stringify(one) !== JSON.stringify(agent.state.get(`backup-history/${one.id}`)),
  );
  if (changed.length > 0) await agent.write(Object.assign({}, ...changed.map((one) => change(`backup-history/${one.id}`, one))));
}
