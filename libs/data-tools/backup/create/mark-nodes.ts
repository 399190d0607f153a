/**
 * Asks the store nodes to write a mark into their logs. The mark defines the restore point that a run of `backup` adds. Writing a
 * mark closes a segment of each log, so a mark should not be wasted. The run therefore sends one only after checking that it
 * would be valid.
 */
import { randomUUID } from 'node:crypto';
import type { RingMember } from '@app/contracts';
import { waitUntil } from '@app/runtime';
import { judgeMark, latestOf, type NodeBackupState, type Mark, type MarkAnswer } from '@app/store';
import type { RemoteNode } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { clockCorrectionMs } from './clock-error.js';
import type { Responses } from './open-nodes.js';

export interface MarkedNode extends Pick<
  MarkAnswer,
  'segment' | 'directory' | 'isComplete' | 'hasUpdates' | 'hasUpserts' | 'hasOverflow'
> {
  readonly node: string;
  readonly remote: RemoteNode;
}

export interface MarkedCluster {
  readonly mark: Mark;
  readonly epoch: number;
  /** During a membership change, the old members. */
  readonly members: readonly RingMember[];
  readonly marked: readonly MarkedNode[];
  /** Why other nodes were skipped. */
  readonly absences: readonly string[];
  /** What was added to this machine's time to date the mark. */
  readonly correctionMs: number;
}

type ReadyNodes = Responses<RemoteNode> & Pick<MarkedCluster, 'correctionMs'>;

export interface MarkRequest {
  readonly replicationFactor: number;
  /** Called before a mark is sent. If it throws, no mark is sent. */
  readonly beforeMark: () => Promise<void>;
  readonly signal?: AbortSignal | undefined;
}

/** How long a backup waits for the nodes to agree on their epoch, which is the version of the membership. */
const AGREEMENT_TIMEOUT_MS = 20_000;
const RETRY_MS = 500;
const MARKS_MAX = 3;

/** @throws CommandError if a restore to this mark could lack acknowledged writes */
export function markNodes(nodes: Responses<RemoteNode>, request: MarkRequest): Promise<MarkedCluster> {
  let marksLeft = MARKS_MAX;
  const tryMark = async (): Promise<MarkedCluster | false> => {
    const ready = await readyNodes(nodes, request.replicationFactor);
    if (ready === null) return false;
    await request.beforeMark();
    return (await sendMark(ready, request.replicationFactor)) ?? (--marksLeft > 0 ? false : failBetweenEpochs());
  };
  return waitUntil(tryMark, {
    intervalMs: RETRY_MS,
    timeoutMs: AGREEMENT_TIMEOUT_MS,
    onTimeout: failBetweenEpochs,
    signal: request.signal,
  });
}

function failBetweenEpochs(): never {
  throw new CommandError(
    'the store nodes are switching to a new membership epoch, and too few of them respond to determine the current epoch: ' +
      'run the backup again',
  );
}

interface NodeStates extends Pick<MarkedCluster, 'correctionMs'> {
  /** Of the nodes that respond. */
  readonly states: ReadonlyMap<string, NodeBackupState>;
  readonly absences: readonly string[];
}

export async function readStates(nodes: Responses<RemoteNode>): Promise<NodeStates> {
  const offsets = new Map<string, number>();
  const states = new Map<string, NodeBackupState>();
  const absences = [...nodes.absences];
  const ask = (node: string, remote: RemoteNode) =>
    remote.backupState().then(
      (state) => ({ node, state }),
      (error: unknown) => ({ node, state: `${node} does not respond (${(error as Error).message})` }),
    );
  const waiting = new Map([...nodes.byNode].map(([node, remote]) => [node, ask(node, remote)]));
  // Wait only for members, because a node that is joining may hang.
  while (waiting.size > 0 && (latestOf(states.values())?.members.some(({ node }) => waiting.has(node)) ?? true)) {
    const { node, state } = await Promise.race(waiting.values());
    waiting.delete(node);
    if (typeof state === 'string') absences.push(state);
    else states.set(node, state);
    if (typeof state === 'object' && state.wallMs !== undefined) offsets.set(node, state.wallMs - Date.now());
  }
  return { states, absences, correctionMs: clockCorrectionMs(latestOf(states.values())?.members ?? [], offsets) };
}

/** Returns the nodes to send a mark to; null if the nodes are between two epochs. */
async function readyNodes(nodes: Responses<RemoteNode>, replicationFactor: number): Promise<ReadyNodes | null> {
  const { states, absences, correctionMs } = await readStates(nodes);
  const ready = [...nodes.byNode].filter(([node]) => states.has(node));
  const verdict = requireComplete({ byNode: states, absences }, replicationFactor);
  return verdict && { byNode: new Map(ready.filter(([node]) => isAmong(verdict.members, node))), absences, correctionMs };
}

/** Returns null if the nodes were between two epochs. */
async function sendMark(nodes: ReadyNodes, replicationFactor: number): Promise<MarkedCluster | null> {
  const { correctionMs } = nodes;
  const mark = { id: randomUUID(), sentAtMs: Date.now() + correctionMs };
  const byNode = new Map<string, MarkAnswer>();
  const absences = [...nodes.absences];
  const send = ([node, remote]: [string, RemoteNode]): Promise<unknown> =>
    remote.mark(mark).then(
      (response) => byNode.set(node, response),
      (error: unknown) => absences.push(`${node} did not write the mark (${(error as Error).message})`),
    );
  await Promise.all([...nodes.byNode].map(send));
  const verdict = requireComplete({ byNode, absences }, replicationFactor);
  if (verdict === null) return null;
  const { epoch, members, complete } = verdict;
  const marked = [...nodes.byNode]
    .filter(([node]) => byNode.has(node) && isAmong(members, node))
    .map(([node, remote]) => ({ ...byNode.get(node)!, node, remote, isComplete: complete.has(node) }));
  return { mark, epoch, members, marked, absences, correctionMs };
}

/**
 * Returns null if the nodes are between two epochs.
 * @throws CommandError if the nodes may lack acknowledged writes
 */
export function requireComplete({ byNode, absences }: Responses<NodeBackupState>, replicationFactor: number) {
  if (byNode.size === 0) throw new CommandError(`no store node could be backed up: ${absences.join('; ')}`);
  const verdict = judgeMark(byNode, replicationFactor);
  if (verdict.kind === 'incomplete') throw wouldLackWrites(verdict.missing, absences);
  return verdict.kind === 'complete' ? verdict : null;
}

export function wouldLackWrites(missing: readonly string[], absences: readonly string[] = []): CommandError {
  const why = `${missing.join(' and ')} are down or not up to date`;
  const message = `the backup would lack acknowledged writes, because ${why}: run it again when one of them has recovered (triptych status says why)`;
  return new CommandError([message, ...absences].join('\n'));
}

const isAmong = (members: readonly RingMember[], name: string): boolean => members.some(({ node }) => node === name);
