/** The steps that membership commands share: starting a change, and waiting for it and for the hints of a node that has left. */
import { ADMIN_API, type AdminCall, callTo } from '@app/admin-api';
import { type NodeId, nodeId, type ReasonCode, type RingMember } from '@app/contracts';
import { retried, waitUntil } from '@app/runtime';
import type { MemberChange } from '@app/store';
import { CommandError, counted, type Output, userName } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import type { ClusterConnection } from '../cluster-connection.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses } from '../poll-processes.js';
import { reasonCodeOf } from '../reason-code.js';
import { type ChangeWait, NO_RESPONSE, type NoResponse, POLL_MS, waitForChange } from '../wait-for-change.js';
import { includes, type MembersPoll, pollMembers } from './read-members.js';

export interface StepPorts {
  readonly cluster: Pick<ClusterConnection, 'status' | 'admin' | 'call'>;
  readonly output: Output;
  /** Aborted when a local cluster stops. */
  readonly signal?: AbortSignal;
  readonly clock?: ChangeWait['clock'];
}

export interface NewNode {
  /** The name of a zone, or of a store node that already runs. */
  readonly target: string | undefined;
  readonly replaces?: string;
  /** Whether the node may be the first of its zone in a cluster that has three zones. */
  readonly isNewZone?: boolean | undefined;
  readonly gone: readonly NodeId[];
}

export const RESPONSE_TIMEOUT_MS = 15_000;
/**
 * How long to retry a request that fails because a node is still starting, or because some members have not learned of the
 * previous change.
 */
const BEGIN_TIMEOUT_MS = 30_000;
const HANDOVER_TIMEOUT_MS = 30_000;
const TEMPORARY = new Set<ReasonCode | undefined>([
  'not-bootstrapped',
  'members-behind',
  'new-node-unreachable',
  'no-majority',
  'copy-incomplete',
]);

/** Returns whether the members rejected a change for a reason that usually ends without intervention. */
export const isTemporaryRejection = (error: Error): boolean =>
  error instanceof CommandError && TEMPORARY.has(reasonCodeOf(error));

/** Asks the members to agree on a change. */
export async function begin({ cluster, output, signal, clock }: StepPorts, change: MemberChange): Promise<void> {
  const newNode = 'member' in change ? change.member.node : null;
  const skipped = change.kind === 'leave' || change.kind === 'replace' ? change.node : null;
  const progress = output.progress({ label: 'waiting for the members' });
  const call = callTo(ADMIN_API.changeMembers, { body: { change, by: userName() }, timeoutMs: RESPONSE_TIMEOUT_MS });
  await retried(() => callAnyMember(cluster, skipped, call), {
    intervalMs: POLL_MS,
    timeoutMs: BEGIN_TIMEOUT_MS,
    clock,
    onFirstRetry: () => progress.update({ detail: 'they cannot begin the change yet' }),
    // If the cluster is stopping, do not retry, so that the command reports why the members rejected the change.
    isTemporary: (error) => !signal?.aborted && isTemporaryRejection(error),
  })
    .finally(() => progress.end())
    .catch(async (error: unknown) => {
      if (newNode === null) throw error;
      // The change may have begun despite the error. If the first node that was called died after the members agreed, the next
      // node rejects the request as a duplicate.
      const { latest } = await pollMembers(cluster);
      if (!includes(latest?.members, newNode) && !includes(latest?.next, newNode)) throw error;
    });
  output.print('a majority of the members agreed');
}

/** Asks the members to add a running node. */
export function beginJoin(
  ports: StepPorts,
  { name, zone, region, host, port }: ProcessRecord,
  { replaces, gone }: NewNode,
): Promise<void> {
  const member = { node: nodeId(name), zone: zone!, region, host, port, weight: 1 };
  return begin(
    ports,
    replaces === undefined ? { kind: 'join', member, gone } : { kind: 'replace', node: nodeId(replaces), member, gone },
  );
}

/** Tries each member that responds, except the host `skipped`, until one accepts or rejects the call. */
export async function callAnyMember(cluster: AdminConnection, skipped: string | null, call: AdminCall): Promise<void> {
  const { latest, responding } = await pollMembers(cluster);
  let failure = 'no store node responds';
  for (const store of responding.filter(
    ({ name, workerOf }) => (workerOf ?? name) !== skipped && includes(latest?.members, name),
  )) {
    try {
      await cluster.admin(store, call);
      return;
    } catch (error) {
      if (error instanceof CommandError) throw error;
      failure = `no store node responds: ${(error as Error).message}`;
    }
  }
  throw new CommandError(failure);
}

/**
 * Waits until every member that responds has adopted a stable membership, and returns the last poll.
 * @throws CommandError if the members do not satisfy `isAsRequested`, or the change makes no progress
 */
export function waitUntilApplied(
  { cluster, output, signal, clock }: StepPorts,
  isAsRequested: (members: readonly RingMember[]) => boolean,
): Promise<MembersPoll> {
  const progress = output.progress({ label: 'moving rows', unit: 'slots' });
  let total = 0;
  const check = async (moved: () => void): Promise<MembersPoll | NoResponse | string> => {
    const poll = await pollMembers(cluster).catch(() => null);
    if (poll?.latest === undefined) return NO_RESPONSE;
    const { phase, members, adopted, slotsLeft, change } = poll.latest;
    if (change?.isStuck === false) moved();
    const isAdopted = poll.responding.every(({ name }) => adopted.includes(name) || !includes(members, name));
    if (phase === 'stable' && poll.hasMajority && isAdopted) {
      if (isAsRequested(members)) return poll;
      throw new CommandError('the change was cancelled');
    }
    const fetching = Object.entries(slotsLeft).filter(([, slots]) => slots > 0);
    const left = fetching.reduce((sum, [, slots]) => sum + slots, 0);
    total = Math.max(total, left);
    progress.update({ done: total - left, total });
    return fetching.map(([node, slots]) => `${node} needs ${slots}`).join(', ') || 'the members have not all agreed yet';
  };
  return waitForChange(check, {
    progress,
    clock,
    signal,
    onAbort: () => {
      throw new CommandError('the cluster is stopping; the change continues after the next start');
    },
  });
}

/** Waits until a node that has left has delivered its hints, or no longer responds. */
export async function waitForHints({ cluster, output, signal, clock }: StepPorts, node: ProcessRecord): Promise<void> {
  const hintsLeft = async (): Promise<string | null> => {
    const [state] = await pollProcesses(cluster, [node], ADMIN_API.members, RESPONSE_TIMEOUT_MS);
    return state?.waiting.hints ? counted(state.waiting.hints, 'hint') : null;
  };
  await waitUntil(hintsLeft, {
    intervalMs: POLL_MS,
    timeoutMs: HANDOVER_TIMEOUT_MS,
    clock,
    progress: output.progress({ label: `waiting for ${node.name} to deliver its hints` }),
    onTimeout: (hints) => output.print(`${node.name} still has ${hints} for other nodes; anti-entropy will repair those rows`),
    signal,
    onAbort: () => {},
  });
}

/** Revokes a process, and deletes it from the cluster state. Ignores an unknown process or a missing cluster state. */
export async function deleteProcess(cluster: StepPorts['cluster'], name: string): Promise<void> {
  const call = callTo(ADMIN_API.removeProcess, { parameters: { name }, timeoutMs: RESPONSE_TIMEOUT_MS });
  await cluster.call(call).catch((error: Error) => {
    if ((error.cause as { status?: number } | undefined)?.status !== 404) throw error;
  });
}
