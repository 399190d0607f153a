/**
 * Exercises the add and list code paths before a store node listens. Cold code uses several times as much CPU. Without a warm-up,
 * a node that starts under load would be the slowest replica of every request for several seconds.
 *
 * The requests go to a scratch cluster in this process, which has its own id, loopback ports and temporary directory. Reserving
 * rows in the real cluster is not an option: they would appear in counts, exports and backups, and their causal contexts would
 * grow with every start.
 */
import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Logger } from 'pino';
import {
  concatMap,
  count,
  fromEvent,
  lastValueFrom,
  merge,
  mergeMap,
  type Observable,
  range,
  retry,
  takeUntil,
  timer,
} from 'rxjs';
import { PLATFORM_SYSTEM_ROWS, serviceContext, STORED_TABLES, zoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { type RunningNode, startNode } from '@app/store/server';
import { connectListStore } from '@app/store-client';
import { systemClock } from '@app/time';
import { tcpNetwork, type WireNetwork } from '@app/wire';

export interface WarmUpSize {
  /** Each round is one add and one list. */
  readonly rounds: number;
  /** The remaining rounds are skipped after this time, ms. */
  readonly timeoutMs: number;
}

/** The rounds need about 2 s of a slow core, which the nodes of a local cluster share. */
const SIZE: WarmUpSize = { rounds: 200, timeoutMs: 5_000 };
const CONCURRENCY = 8;
const USERS = 16;
const RETRY_MS = 20;
/** This table uses the most code, because it has attributes and counts. */
const TABLE = 'favorites';
const VALUE = Buffer.from('\x01{"zone":"a"}');
const HOST = '127.0.0.1';
/** The ports are placeholders: see `onFreePorts`. */
const MEMBERS = ['a', 'b', 'c'].map((zone, index) => ({ zone, host: HOST, port: index + 1 }));

/** The ratio of time spent waiting for a core to time spent running, at which a warm-up would achieve next to nothing. */
const STARVED_RATIO = 15;

/** Whether this thread has spent nearly all its time waiting for a core. False on systems other than Linux. */
export function isStarvedOfCpu(read = (): string => readFileSync('/proc/self/schedstat', 'utf8')): boolean {
  try {
    const [ranNs, waitedNs] = read().split(' ').map(Number);
    return waitedNs! > STARVED_RATIO * ranNs!;
  } catch {
    return false;
  }
}

/**
 * Never rejects: a node that cannot warm up logs a warning and starts cold.
 * @param dataDirectory the data directory of the real node. The caller must hold the lock on this directory. The path is used
 *   only to name the temporary directory, so that the next start can remove whatever a killed process left behind.
 * @param signal when aborted, the remaining rounds are skipped
 */
export async function warmUp(
  dataDirectory: string,
  log: Pick<Logger, 'info' | 'warn'>,
  signal: AbortSignal,
  size: WarmUpSize = SIZE,
): Promise<void> {
  const beganMs = systemClock.monotonicMs();
  const name = createHash('sha256').update(path.resolve(dataDirectory)).digest('hex').slice(0, 16);
  const directory = path.join(tmpdir(), `triptych-warm-up-${name}`);
  try {
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { mode: 0o700 });
    const rounds = await runScratchCluster(directory, signal, size).finally(() =>
      rmSync(directory, { recursive: true, force: true }),
    );
    log.info({ adds: rounds, lists: rounds, durationMs: Math.round(systemClock.monotonicMs() - beganMs) }, 'warmed up');
  } catch (error) {
    log.warn({ reason: String(error) }, 'could not warm up: the first requests will be slow');
  }
}

/** @returns the number of completed rounds */
async function runScratchCluster(directory: string, signal: AbortSignal, size: WarmUpSize): Promise<number> {
  const shared = { clusterId: randomUUID(), tables: STORED_TABLES, network: onFreePorts(tcpNetwork()) };
  const nodes: RunningNode[] = [];
  try {
    for (const { zone } of MEMBERS) {
      const own = { zone, directory: path.join(directory, zone) };
      nodes.push(await startNode({ ...shared, ...own, members: MEMBERS, systemRows: PLATFORM_SYSTEM_ROWS }));
    }
    const client = connectListStore({ ...shared, seeds: MEMBERS, nodeName: 'warm-up', zone: zoneId('a') });
    return await lastValueFrom(addAndList(client.store, signal, size)).finally(() => client.close());
  } finally {
    await Promise.allSettled(nodes.map((node) => node.stop(0)));
  }
}

/** Emits the number of completed rounds. Failed rounds are retried, because the new cluster needs a moment to form. */
function addAndList(store: ListStore, signal: AbortSignal, { rounds, timeoutMs }: WarmUpSize): Observable<number> {
  const deadlineMs = systemClock.monotonicMs() + timeoutMs;
  const context = serviceContext('warm-up', deadlineMs, 'write');
  const run = (round: number): Observable<unknown> => {
    const key = { table: TABLE, row: `user-${round % USERS}` };
    return store.write({ ...key, item: `item-${round}`, operation: { kind: 'add', value: VALUE } }, context).pipe(
      concatMap(() => store.list({ ...key, limit: 20 }, context)),
      retry({ delay: RETRY_MS }),
    );
  };
  const end$ = merge(timer(timeoutMs), fromEvent(signal, 'abort'));
  return range(0, signal.aborted ? 0 : rounds).pipe(mergeMap(run, CONCURRENCY), takeUntil(end$), count());
}

/**
 * Maps placeholder ports to real ones. Members must know each other's ports in advance, but a node's real port is known only once
 * the node is listening.
 */
function onFreePorts(network: WireNetwork): WireNetwork {
  const ports = new Map<number, number>();
  return {
    defer: (task) => network.defer(task),
    listen: ({ host, port }, accept, settled) =>
      network.listen({ host, port: 0 }, accept, (error, free) => {
        ports.set(port, free);
        settled(error, port);
      }),
    connect({ host, port }, events) {
      const free = ports.get(port);
      if (free !== undefined) return network.connect({ host, port: free }, events);
      setImmediate(() => events.closed(new Error('the node is not listening yet')));
      return { send() {}, unsentBytes: 0, end() {}, destroy() {} };
    },
  };
}
