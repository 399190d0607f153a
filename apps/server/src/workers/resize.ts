/**
 * Brings a host to its configured number of workers while it serves requests. New workers are registered and started, and one
 * membership change then adds them and removes the surplus ones. Surplus workers are revoked and deleted only after they have
 * handed over their rows. Every step can be repeated, so a host that is stopped at any point continues at its next start.
 */
import { hostname } from 'node:os';
import path from 'node:path';
import type { Logger } from 'pino';
import { ADMIN_API, callTo, type MembersRequest, type MembersState } from '@app/admin-api';
import { type AgentFiles, NoResponse, systemFiles } from '@app/cluster-agent';
import { nodeId, type RingMember } from '@app/contracts';
import type { Environment } from '@app/environment';
import type { Role } from '@app/host';
import { waitUntil } from '@app/runtime';
import { hostsIn, workersIn } from '@app/store';
import type { Clock } from '@app/time';
import type { Registration } from './registration.js';
import { type FurtherWorker, furtherWorkersOf } from './worker-layout.js';

export interface ResizePorts {
  readonly count: number;
  readonly registrations: Partial<Record<Role, Pick<Registration, 'first' | 'call' | 'register' | 'forget'>>>;
  /** Starts the workers on disk that are not running. */
  readonly startWorkers: () => Promise<void>;
  /** Resolves once the worker has exited. */
  readonly stopWorker: (number: number) => Promise<unknown>;
  /** Called if an operator has cancelled the membership change. */
  readonly onCancelled: () => void;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  readonly signal: AbortSignal;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: the real file system. */
  readonly files?: AgentFiles;
}

type StoreRegistration = NonNullable<ResizePorts['registrations']['store']>;

const POLL_MS = 1_000;
/** A start can take minutes, but a worker that cannot start must not block the change forever. */
const START_TIMEOUT_MS = 10 * 60_000;
const HINTS_TIMEOUT_MS = 30_000;
const READ_MEMBERS = callTo(ADMIN_API.members, { timeoutMs: 5_000 });
const READ_CLUSTER = callTo(ADMIN_API.cluster, { timeoutMs: 5_000 });
const namesUpTo = ({ count, files }: ResizePorts, first: Environment): string[] =>
  furtherWorkersOf(first, files).flatMap(({ number, identity }) => (number <= count ? identity.name : []));

/** @throws the reason of the signal */
export async function resize(ports: ResizePorts): Promise<void> {
  const { count, registrations, log, files } = ports;
  const { store, gateway } = registrations;
  const surplus = furtherWorkersOf(store?.first, files).filter(({ number }) => number > count);
  // A gateway has no data to hand over.
  if (gateway !== undefined) await register(ports, gateway, []);
  if (store !== undefined) await register(ports, store, surplus);
  await ports.startWorkers();
  if (store === undefined) return;
  if (!(await changeMembers(ports, store))) {
    ports.onCancelled();
    return log.warn({ workers: count }, 'the change of workers was cancelled; it begins again when this host restarts');
  }
  // Unlike `surplus`, this omits revoked workers, which are no longer running.
  const leaving = furtherWorkersOf(store.first, files).filter(({ number }) => number > count);
  await Promise.all(leaving.map((worker) => untilHintsDelivered(ports, store, worker)));
  for (const { number } of surplus) await ports.stopWorker(number);
  // The rows go first, because a host without further workers starts no supervisor that could delete them later.
  deleteUnusedRows(ports, store);
  await register(ports, store, []);
  log.info({ workers: count }, 'all workers are members');
}

/** Repeats `step` until it returns neither a reason to wait nor an error. Logs each new reason. */
function persist({ log, signal, clock }: ResizePorts, step: () => Promise<string | true>): Promise<true> {
  let logged = '';
  const check = async (): Promise<string | true> => {
    const result = await step().catch((error: Error) => error.message);
    if (result !== true && result !== logged) log.info({ reason: (logged = result) }, 'waiting to change the number of workers');
    return result;
  };
  return waitUntil(check, { intervalMs: POLL_MS, signal, clock });
}

function register(ports: ResizePorts, registration: StoreRegistration, kept: readonly FurtherWorker[]): Promise<true> {
  return persist(ports, async () => {
    const revoked = await registration.register(ports.count, kept);
    for (const worker of revoked) {
      // The store node of a surplus worker runs without its gateway.
      if (worker.number <= ports.count || worker.identity.role === 'store') await ports.stopWorker(worker.number);
      registration.forget(worker);
    }
    return revoked.some(({ number }) => number <= ports.count) ? 'a worker was revoked, and is being replaced' : true;
  });
}

/** Resolves to false if an operator has cancelled the change. */
async function changeMembers(ports: ResizePorts, store: StoreRegistration): Promise<boolean> {
  const node = nodeId(store.first.TRIPTYCH_NODE_ID!);
  const names = namesUpTo(ports, store.first);
  const isAsWanted = (members: readonly RingMember[]): boolean =>
    String(workersIn(members, node).map((member) => member.node)) === String(names.toSorted());
  let hasBegun = false;
  let isDone = false;
  await persist(ports, async () => {
    const { epoch, members, next, history, adopted, hasVoted } = await store.call(READ_MEMBERS, node);
    // After a crash or the loss of its disk, this node may not know of a change that added the workers which are now surplus.
    const hosts = hostsIn(members);
    if (next === null && (hasVoted === true || 2 * hosts.filter((host) => adopted.includes(host.node)).length <= hosts.length))
      return 'most hosts have not confirmed the current members yet';
    isDone = next === null && isAsWanted(members) && members.some((member) => member.node === node);
    // A change that was in progress when this host started counts too.
    hasBegun ||= next !== null && isAsWanted(next) && !isAsWanted(members);
    if (next !== null) return `a membership change is in progress: ${history.at(-1)!.what}`;
    if (isDone || hasBegun) return true;
    // A joining host adds its workers in the same membership change (self-join.ts).
    if (!members.some((member) => member.node === node)) return `${node} is not a member yet`;
    const { processes } = await store.call(READ_CLUSTER, node);
    const workers = processes.flatMap(({ name, address }) =>
      names.includes(name) && address !== null ? { node: nodeId(name), host: address.host, port: address.port } : [],
    );
    if (workers.length < names.length) return 'the new workers are starting';
    const body: MembersRequest = {
      change: { kind: 'workers', node, workers },
      by: `triptych serve on ${hostname()}`.slice(0, 128),
      ifEpoch: epoch,
    };
    await store.call(callTo(ADMIN_API.changeMembers, { body, timeoutMs: 30_000 }), node);
    hasBegun = true;
    return 'the members have agreed';
  });
  return isDone;
}

/** Anti-entropy repairs what the worker has not delivered by the timeout. */
async function untilHintsDelivered(
  { signal, clock }: ResizePorts,
  store: StoreRegistration,
  { identity }: FurtherWorker,
): Promise<void> {
  const read = (): Promise<MembersState> => store.call(READ_MEMBERS, identity.name);
  const hasStarted = (): Promise<boolean> =>
    read().then(
      () => true,
      (error: unknown) => !(error instanceof NoResponse),
    );
  const isDelivered = (): Promise<boolean> =>
    read().then(
      ({ waiting }) => waiting.hints === 0,
      () => false,
    );
  const polling = { intervalMs: POLL_MS, onTimeout: () => {}, signal, clock };
  await waitUntil(hasStarted, { ...polling, timeoutMs: START_TIMEOUT_MS });
  await waitUntil(isDelivered, { ...polling, timeoutMs: HINTS_TIMEOUT_MS });
}

/** Deletes the rows of former workers, including directories that they had set aside. */
function deleteUnusedRows(ports: ResizePorts, { first }: StoreRegistration): void {
  const { files = systemFiles } = ports;
  const directory = path.join(first.TRIPTYCH_DATA_DIR!, 'workers');
  const current = namesUpTo(ports, first);
  const prefix = `${first.TRIPTYCH_NODE_ID}-w`;
  for (const name of files.list(directory)) {
    const owner = name.replace(/\.set-aside-\d+$/, '');
    if (owner.startsWith(prefix) && !current.includes(owner)) files.remove(path.join(directory, name));
  }
}
