/**
 * Adds, removes, replaces and reweights store nodes while the cluster serves requests. A new node is started before it joins, and a
 * node that leaves is stopped after it has delivered its hints. A change that cannot complete waits until it is cancelled.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { nodeId, type RingMember } from '@app/contracts';
import type { MemberChange } from '@app/store';
import { CommandError, counted, type Output, userName } from '@app/terminal';
import type { AdminCall } from '../admin-call.js';
import type { AdminConnection } from '../cluster-connection.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';
import type { MemberCommand } from '../supervisor-protocol.js';
import { hasLeft, readMembers, type MembersState } from './read-members.js';

export interface StoreProcesses {
  /** Starts a store node that is not a member yet, and resolves when it listens. */
  addStore(zone: string): Promise<ProcessRecord>;
  /** Stops a store node permanently, but keeps its data. */
  removeStore(name: string): Promise<void>;
}

export interface MembershipPorts {
  readonly cluster: AdminConnection;
  readonly stores: StoreProcesses;
  readonly output: Output;
  /** Aborted when the cluster stops. */
  readonly signal: AbortSignal;
}

const POLL_MS = 200;
const RESPONSE_TIMEOUT_MS = 15_000;
/**
 * How long to retry a request that fails because a node is still starting, or because some members have not learned of the
 * previous change.
 */
const BEGIN_TIMEOUT_MS = 30_000;
const HANDOVER_TIMEOUT_MS = 30_000;
/** Fragments of the error messages in libs/store/src/node/membership that indicate a temporary condition. */
export const RETRYABLE = [
  'not known to have left',
  'no majority of the members',
  'has not heard of its cluster',
  'does not respond at',
];

/** @throws CommandError with the reason. A change that has already begun remains in progress. */
export async function changeMembers(ports: MembershipPorts, command: MemberCommand): Promise<void> {
  const { cluster, stores } = ports;
  const { print } = ports.output;
  const gone = (command.gone ?? []).map(nodeId);
  switch (command.kind) {
    case 'add': {
      const added = await stores.addStore(command.zone);
      print(`${added.name} started (pid ${added.pid}) and is joining`);
      await begin(ports, { kind: 'join', member: memberOf(added), gone });
      await waitUntilApplied(ports, (weights) => weights.has(added.name));
      return print(`${added.name} has joined`);
    }
    case 'replace': {
      const { name, zone } = await storeNamed(cluster, command.node);
      if (await hasLeft(cluster, name)) return changeMembers(ports, { kind: 'remove', node: name });
      const added = await stores.addStore(zone ?? '');
      print(`${added.name} started (pid ${added.pid}) and is replacing ${name}`);
      await begin(ports, { kind: 'replace', node: nodeId(name), member: memberOf(added), gone });
      await waitUntilApplied(ports, (weights) => weights.has(added.name));
      await stopFormerMember(ports, name);
      return print(`${added.name} has replaced ${name}`);
    }
    case 'remove': {
      const { name } = await storeNamed(cluster, command.node);
      // If an earlier command was interrupted after the node left, only its process remains to be stopped.
      if (!(await hasLeft(cluster, name))) await begin(ports, { kind: 'leave', node: nodeId(name), gone });
      await waitUntilApplied(ports, (weights) => !weights.has(name));
      return stopFormerMember(ports, name);
    }
    case 'drain':
    case 'weight': {
      const { name } = await storeNamed(cluster, command.node);
      const weight = command.kind === 'weight' ? command.weight : 0;
      await begin(ports, { kind: 'weigh', node: nodeId(name), weight, gone });
      await waitUntilApplied(ports, (weights) => weights.get(name) === weight);
      return print(weight === 0 ? `${name} no longer holds any rows` : `${name} now has weight ${weight}`);
    }
    case 'cancel': {
      const { next, members } = await readMembers(cluster);
      await callAnyStore(cluster, null, { method: 'DELETE', path: 'members/change' });
      await waitUntilApplied(ports, () => true);
      for (const { node } of next ?? []) if (!members.some((member) => member.node === node)) await stores.removeStore(node);
      return print('the change was cancelled');
    }
    default:
      throw new CommandError('unknown membership change');
  }
}

/** Asks the members to agree on a change. If they reject it, stops the node that was started for the change. */
async function begin({ cluster, stores, output, signal }: MembershipPorts, change: MemberChange): Promise<void> {
  const newNode = 'member' in change ? change.member.node : null;
  const skipped = change.kind === 'leave' || change.kind === 'replace' ? change.node : newNode;
  const deadlineMs = performance.now() + BEGIN_TIMEOUT_MS;
  for (;;) {
    try {
      await callAnyStore(cluster, skipped, { method: 'POST', path: 'members', body: { change, by: userName() } });
      break;
    } catch (error) {
      const isRetryable = error instanceof CommandError && RETRYABLE.some((text) => error.message.includes(text));
      if (isRetryable && performance.now() < deadlineMs && !signal.aborted) {
        await delay(POLL_MS);
        continue;
      }
      if (newNode === null) throw error;
      // The change may have begun despite the error. If the first node that was called died after the members agreed, the next
      // node rejects the request as a duplicate.
      const state = await readMembers(cluster).catch(() => null);
      if ([...(state?.members ?? []), ...(state?.next ?? [])].some(({ node }) => node === newNode)) break;
      await stores.removeStore(newNode);
      throw error;
    }
  }
  output.print('a majority of the members agreed');
}

/** Tries each running store node except `skipped`, until one accepts or rejects the call. */
async function callAnyStore(cluster: AdminConnection, skipped: string | null, call: Omit<AdminCall, 'timeoutMs'>): Promise<void> {
  let failure = 'no store node is running';
  for (const store of await runningProcesses(cluster, 'store')) {
    if (store.name === skipped) continue;
    try {
      return await cluster.admin(store, { ...call, timeoutMs: RESPONSE_TIMEOUT_MS });
    } catch (error) {
      if (error instanceof CommandError) throw error;
      failure = `no store node responds: ${(error as Error).message}`;
    }
  }
  throw new CommandError(failure);
}

/**
 * Waits until every running member has adopted a stable membership. Fails if the weights in that membership do not satisfy
 * `isAsRequested`.
 */
async function waitUntilApplied(
  { cluster, output, signal }: MembershipPorts,
  isAsRequested: (weights: ReadonlyMap<string, number>) => boolean,
): Promise<void> {
  const progress = output.progress({ label: 'moving rows', unit: 'slots' });
  try {
    for (let total = 0; ; await delay(POLL_MS)) {
      if (signal.aborted) throw new CommandError('the cluster is stopping; the change continues after the next start');
      const state = await readMembers(cluster).catch(() => null);
      if (state === null) continue;
      const running = new Set((await runningProcesses(cluster, 'store')).map(({ name }) => name));
      if (state.phase === 'stable' && state.members.every(({ node }) => state.adopted.includes(node) || !running.has(node))) {
        if (isAsRequested(new Map(state.members.map(({ node, weight }) => [node, weight])))) return;
        throw new CommandError('the change was cancelled');
      }
      const fetching = Object.entries(state.slotsLeft).filter(([, slots]) => slots > 0);
      const left = fetching.reduce((sum, [, slots]) => sum + slots, 0);
      total = Math.max(total, left);
      progress.update({
        done: total - left,
        total,
        detail: fetching.map(([node, slots]) => `${node} needs ${slots}`).join(', '),
      });
    }
  } finally {
    progress.end();
  }
}

/** Stops a node that has left, after it has delivered its hints. */
async function stopFormerMember({ cluster, stores, output, signal }: MembershipPorts, name: string): Promise<void> {
  for (const deadlineMs = performance.now() + HANDOVER_TIMEOUT_MS; !signal.aborted; await delay(POLL_MS)) {
    const node = (await runningProcesses(cluster, 'store')).filter((store) => store.name === name);
    const [state] = await pollProcesses<MembersState>(cluster, node, 'members', RESPONSE_TIMEOUT_MS);
    if (!state?.waiting.hints) break;
    if (performance.now() <= deadlineMs) continue;
    output.print(
      `${name} still has ${counted(state.waiting.hints, 'hint')} for other nodes; anti-entropy will repair those rows`,
    );
    break;
  }
  await stores.removeStore(name);
  output.print(`${name} has left and was stopped`);
}

async function storeNamed(cluster: AdminConnection, name: string): Promise<ProcessRecord> {
  const stores = (await cluster.status()).processes.filter(({ role }) => role === 'store');
  const found = stores.find((store) => store.name === name);
  if (found !== undefined) return found;
  throw new CommandError(
    `there is no store node ${JSON.stringify(name)}: choose one of ${stores.map((one) => one.name).join(', ')}`,
  );
}

function memberOf({ name, zone, region, host, port }: ProcessRecord): RingMember {
  if (zone === null) throw new CommandError(`${name} has no zone`);
  return { node: nodeId(name), zone, region, host, port, weight: 1 };
}
