/**
 * Brings a host to its configured number of workers while it serves requests. New workers are registered and started, and one
 * membership change then adds them and removes the surplus ones. Surplus workers are revoked and deleted only after they have
 * handed over their rows. Every step can be repeated, so a host that is stopped at any point continues at its next start.
 */
import { hostname } from 'node:os';
import path from 'node:path';
import type { Logger } from 'pino';
import { ADMIN_API, callTo, type ClusterDescription, type MembersState } from '@app/admin-api';
import { type AgentFiles, NoResponse, systemFiles } from '@app/cluster-agent';
import { type NodeId, nodeId, type RingMember } from '@app/contracts';
import type { Environment } from '@app/environment';
import type { Role } from '@app/host';
import { waitUntil } from '@app/runtime';
import { hostsIn, type MemberChange, workersIn } from '@app/store';
import type { Clock } from '@app/time';
import type { Registration } from './registration.js';
import { type FurtherWorker, furtherWorkersOf } from './worker-layout.js';

export interface ResizePorts {
  readonly count: number;
  readonly registrations: Partial<Record<Role, RoleRegistration>>;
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

type RoleRegistration = Pick<Registration, 'first' | 'call' | 'register' | 'forget'>;

/**
 * The progress of the membership change. The members look the same before a change and after its cancellation, so the host must
 * remember that the change has begun.
 *
 *     pending -> begun -> done or cancelled
 *     pending -> done     if the members are already as wanted
 */
type Phase = 'pending' | 'begun' | Outcome;
type Outcome = 'done' | 'cancelled';

/** The result of one attempt at a step. The reason is only for the log. */
type Attempt<T> = { readonly kind: 'finished'; readonly value: T } | { readonly kind: 'waiting'; readonly reason: string };
const finished = <T>(value: T): Attempt<T> => ({ kind: 'finished', value });
const waiting = (reason: string): Attempt<never> => ({ kind: 'waiting', reason });

/** The host's first store node, and the names of the further workers that it should have. */
interface WantedHost {
  readonly node: NodeId;
  readonly workers: readonly string[];
}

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
  if ((await changeMembers(ports, store)) === 'cancelled') {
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

/** Repeats `attempt` until it has finished, even if it fails. Logs each new reason for waiting. */
async function untilFinished<T>({ log, signal, clock }: ResizePorts, attempt: () => Promise<Attempt<T>>): Promise<T> {
  let logged = '';
  const check = async (): Promise<{ readonly value: T } | false> => {
    const result = await attempt().catch((error: Error) => waiting(error.message));
    if (result.kind === 'finished') return result;
    if (result.reason !== logged) log.info({ reason: result.reason }, 'waiting to change the number of workers');
    logged = result.reason;
    return false;
  };
  return (await waitUntil(check, { intervalMs: POLL_MS, signal, clock })).value;
}

function register(ports: ResizePorts, registration: RoleRegistration, kept: readonly FurtherWorker[]): Promise<void> {
  return untilFinished(ports, async () => {
    const revoked = await registration.register(ports.count, kept);
    for (const worker of revoked) {
      // The store node of a surplus worker runs without its gateway.
      if (worker.number <= ports.count || worker.identity.role === 'store') await ports.stopWorker(worker.number);
      registration.forget(worker);
    }
    const needsReplacement = revoked.some(({ number }) => number <= ports.count);
    return needsReplacement ? waiting('a worker was revoked, and is being replaced') : finished(undefined);
  });
}

/** Requests the membership change once the members can begin it, and waits for its end. */
function changeMembers(ports: ResizePorts, store: RoleRegistration): Promise<Outcome> {
  const node = nodeId(store.first.TRIPTYCH_NODE_ID!);
  const wanted: WantedHost = { node, workers: namesUpTo(ports, store.first) };
  let phase: Phase = 'pending';
  return untilFinished<Outcome>(ports, async () => {
    const view = await store.call(READ_MEMBERS, node);
    if (mayBeOutdated(view)) return waiting('most hosts have not confirmed the current members yet');
    phase = phaseAfter(phase, view, wanted);
    if (phase === 'done' || phase === 'cancelled') return finished(phase);
    if (view.next !== null) return waiting(`a membership change is in progress: ${view.history.at(-1)!.what}`);
    // A joining host adds its workers in the same membership change (self-join.ts).
    if (!isMember(view.members, node)) return waiting(`${node} is not a member yet`);

    const change = changeTo(wanted, await store.call(READ_CLUSTER, node));
    if (change === null) return waiting('the new workers are starting');
    const body = { change, by: `triptych serve on ${hostname()}`.slice(0, 128), ifEpoch: view.epoch };
    await store.call(callTo(ADMIN_API.changeMembers, { body, timeoutMs: 30_000 }), node);
    phase = 'begun';
    return waiting('the members have agreed');
  });
}

/** After a crash or the loss of its disk, a node may not know of a change that added the workers which are now surplus. */
function mayBeOutdated({ members, next, adopted, hasVoted }: MembersState): boolean {
  const hosts = hostsIn(members);
  const isConfirmed = 2 * hosts.filter(({ node }) => adopted.includes(node)).length > hosts.length;
  return next === null && (hasVoted || !isConfirmed);
}

function phaseAfter(phase: Phase, { members, next }: MembersState, { node, workers }: WantedHost): Phase {
  const isAsWanted = (ring: readonly RingMember[]): boolean =>
    String(workersIn(ring, node).map((member) => member.node)) === String(workers.toSorted());
  // A change that was in progress when this host started counts too.
  if (next !== null) return isAsWanted(next) && !isAsWanted(members) ? 'begun' : phase;
  if (isAsWanted(members) && isMember(members, node)) return 'done';
  return phase === 'begun' ? 'cancelled' : phase;
}

const isMember = (members: readonly RingMember[], node: NodeId): boolean => members.some((member) => member.node === node);

/** Returns null until every worker has started, and so has an address. */
function changeTo({ node, workers: names }: WantedHost, { processes }: ClusterDescription): MemberChange | null {
  const workers = processes.flatMap(({ name, address }) =>
    names.includes(name) && address !== null ? { node: nodeId(name), host: address.host, port: address.port } : [],
  );
  return workers.length < names.length ? null : { kind: 'workers', node, workers };
}

/** Anti-entropy repairs what the worker has not delivered by the timeout. */
async function untilHintsDelivered(
  { signal, clock }: ResizePorts,
  store: RoleRegistration,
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
      (view) => view.waiting.hints === 0,
      () => false,
    );
  const polling = { intervalMs: POLL_MS, onTimeout: () => {}, signal, clock };
  await waitUntil(hasStarted, { ...polling, timeoutMs: START_TIMEOUT_MS });
  await waitUntil(isDelivered, { ...polling, timeoutMs: HINTS_TIMEOUT_MS });
}

/** Deletes the rows of former workers, including directories that they had set aside. */
function deleteUnusedRows(ports: ResizePorts, { first }: RoleRegistration): void {
  const { files = systemFiles } = ports;
  const directory = path.join(first.TRIPTYCH_DATA_DIR!, 'workers');
  const current = namesUpTo(ports, first);
  const prefix = `${first.TRIPTYCH_NODE_ID}-w`;
  for (const name of files.list(directory)) {
    const owner = name.replace(/\.set-aside-\d+$/, '');
    if (owner.startsWith(prefix) && !current.includes(owner)) files.remove(path.join(directory, name));
  }
}
