/**
 * Asks the store nodes to write a mark into their logs. The mark is the restore point that a run of `backup` adds. Writing a mark
 * closes a segment of each log, so the run first checks that the mark would be valid, and sends none if it cannot succeed.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { RingMember } from '@app/contracts';
import {
  judgeMark,
  latestOf,
  missingFor,
  replicaSets,
  ringOf,
  type BackupStanding,
  type Mark,
  type MarkAnswer,
} from '@app/store';
import { CommandError } from '@app/terminal';
import type { BackedUpStore } from './backed-up-cluster.js';

export interface MarkedStore extends Pick<MarkAnswer, 'segment' | 'directory' | 'isComplete'> {
  readonly store: BackedUpStore;
}

export interface MarkedCluster {
  readonly mark: Mark;
  readonly epoch: number;
  /** During a membership change, the old members. */
  readonly members: readonly RingMember[];
  readonly marked: readonly MarkedStore[];
}

export interface MarkRequest {
  readonly replicationFactor: number;
  /** Called before a mark is sent. If it throws, no mark is sent. */
  readonly beforeMark: () => Promise<void>;
  readonly print: (line: string) => void;
  readonly ending?: AbortSignal | undefined;
}

/** The nodes' responses to one request. */
interface Responses<T> {
  /** By node. */
  readonly answers: Map<string, T>;
  /** Why the other nodes did not respond. */
  readonly excuses: string[];
}

/** How long a backup waits for the nodes to agree on their epoch. */
const AGREEMENT_TIMEOUT_MS = 20_000;
const RETRY_MS = 500;
const MARKS_MAX = 3;

/** @throws CommandError if a restore to this mark could lack acknowledged writes */
export async function markNodes(stores: readonly BackedUpStore[], request: MarkRequest): Promise<MarkedCluster> {
  const untilMs = performance.now() + AGREEMENT_TIMEOUT_MS;
  const pause = (): Promise<null> => delay(RETRY_MS, null, { signal: request.ending });
  for (let marksLeft = MARKS_MAX; marksLeft > 0 && performance.now() < untilMs; await pause()) {
    const ready = await readyStores(stores, request.replicationFactor);
    if (ready === null) continue;
    marksLeft--;
    await request.beforeMark();
    const marked = await sendMark(ready.stores, ready.excuses, request);
    if (marked !== null) return marked;
  }
  throw new CommandError(
    'the store nodes are switching to a new membership epoch, and too few of them respond to determine the current epoch: ' +
      'run the backup again',
  );
}

/** The nodes to send a mark to; null if the nodes are between two epochs. */
async function readyStores(
  all: readonly BackedUpStore[],
  replicationFactor: number,
): Promise<{ stores: BackedUpStore[]; excuses: string[] } | null> {
  const { answers, excuses } = await askStandings(all);
  const standings = known(answers);
  const stores = all.filter(({ name }) => answers.has(name));
  // A node of an earlier release reports its standing only in response to the mark.
  if (standings.size < answers.size) return { stores, excuses };
  const verdict = requireComplete({ answers: standings, excuses }, replicationFactor);
  return verdict && { stores: stores.filter(({ name }) => isAmong(verdict.members, name)), excuses };
}

/** Waits for members only: a node that is joining may hang. */
async function askStandings(stores: readonly BackedUpStore[]): Promise<Responses<BackupStanding | null>> {
  const responses: Responses<BackupStanding | null> = { answers: new Map(), excuses: [] };
  const waiting = new Map(stores.map((store) => [store.name, store.standing().then((answer) => ({ name: store.name, answer }))]));
  while (waiting.size > 0) {
    const latest = latestOf(known(responses.answers).values());
    if (latest !== null && !latest.members.some(({ node }) => waiting.has(node))) break;
    const { name, answer } = await Promise.race(waiting.values());
    waiting.delete(name);
    if (typeof answer === 'string') responses.excuses.push(answer);
    else responses.answers.set(name, answer);
  }
  return responses;
}

/**
 * Returns null if the nodes were between two epochs.
 * @param earlier why the other nodes are skipped
 */
async function sendMark(
  stores: readonly BackedUpStore[],
  earlier: readonly string[],
  request: MarkRequest,
): Promise<MarkedCluster | null> {
  const mark = { id: randomUUID(), sentAtMs: Date.now() };
  const { answers, excuses }: Responses<MarkAnswer> = { answers: new Map(), excuses: [...earlier] };
  await Promise.all(
    stores.map(async (store) => {
      const answer = await store.mark(mark);
      if (typeof answer === 'string') excuses.push(answer);
      else answers.set(store.name, answer);
    }),
  );
  const verdict = requireComplete({ answers, excuses }, request.replicationFactor);
  if (verdict === null) return null;
  for (const excuse of excuses) request.print(`${excuse}; skipping this node`);
  const { epoch, members, complete } = verdict;
  const marked = stores
    .filter(({ name }) => answers.has(name) && isAmong(members, name))
    .map((store) => {
      const { segment, directory } = answers.get(store.name)!;
      return { store, segment, directory, isComplete: complete.has(store.name) };
    });
  return { mark, epoch, members, marked };
}

/**
 * Returns null if the nodes are between two epochs.
 * @throws CommandError if the nodes may lack acknowledged writes
 */
function requireComplete({ answers, excuses }: Responses<BackupStanding>, replicationFactor: number) {
  if (answers.size === 0) throw new CommandError(`no store node took part: ${excuses.join('; ')}`);
  const verdict = judgeMark(answers, replicationFactor);
  if (verdict.kind === 'incomplete') throw wouldLackWrites(verdict.missing, excuses);
  return verdict.kind === 'complete' ? verdict : null;
}

/** @param marked the nodes that still take part   @throws CommandError if they may lack acknowledged writes */
export function requireAllWrites(
  marked: readonly MarkedStore[],
  members: readonly RingMember[],
  replicationFactor: number,
): void {
  const complete = new Set(marked.filter(({ isComplete }) => isComplete).map(({ store }) => store.name));
  const missing = missingFor(replicaSets(ringOf(members, replicationFactor)).sets, complete);
  if (missing !== null) throw wouldLackWrites(missing, []);
}

function wouldLackWrites(missing: readonly string[], excuses: readonly string[]): CommandError {
  const why = `${missing.join(' and ')} are down or not up to date`;
  const message = `the backup would lack acknowledged writes, because ${why}: run it again when one of them is back`;
  return new CommandError([message, ...excuses].join('\n'));
}

const isAmong = (members: readonly RingMember[], name: string): boolean => members.some(({ node }) => node === name);

const known = (answers: ReadonlyMap<string, BackupStanding | null>): Map<string, BackupStanding> =>
  new Map([...answers].filter((entry): entry is [string, BackupStanding] => entry[1] !== null));
