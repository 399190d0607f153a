/**
 * Adds, removes, replaces and weighs store nodes while the cluster serves. A new process starts before it joins, and one that leaves stops
 * after it has delivered its hints. A change that cannot complete waits until `cancel`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { CommandError, userName } from '@app/terminal';
import { nodeId, type RingMember } from '@app/contracts';
import type { MemberChange } from '@app/store';
import type { ProcessRecord } from './cluster-file.js';
import { requestChange, cancelChange, hasLeft, readMembers, type MembersState, type StoreNodes } from './member-admin.js';

export type MemberCommand = {
  /** Other members that will never come back: the change does not wait for them. */
  readonly gone?: readonly string[];
} & (
  | { readonly kind: 'add'; readonly zone: string }
  | { readonly kind: 'remove'; readonly node: string }
  | { readonly kind: 'replace'; readonly node: string }
  | { readonly kind: 'drain'; readonly node: string }
  | { readonly kind: 'weight'; readonly node: string; readonly weight: number }
  | { readonly kind: 'cancel' }
);

export interface MemberHost extends StoreNodes {
  addStore(zone: string): Promise<ProcessRecord>;
  removeStore(name: string): Promise<void>;
}

const POLL_MS = 200;
/** How long to retry while a node has just started, or members have not heard of the previous change. */
const BEGIN_TIMEOUT_MS = 30_000;
const HANDOVER_TIMEOUT_MS = 30_000;
/** Parts of refusals (libs/store/src/node/membership) that may succeed a moment later. */
export const RETRYABLE = [
  'not known to have left',
  'no majority of the members',
  'has not heard of its cluster',
  'does not respond at',
];
const isRetryable = (error: unknown): boolean =>
  error instanceof CommandError && RETRYABLE.some((words) => error.message.includes(words));

/** @throws CommandError with the reason; a change that has begun stays in progress */
export async function changeMembers(
  host: MemberHost,
  command: MemberCommand,
  say: (line: string) => void,
  ending: AbortSignal,
): Promise<void> {
  const gone = (command.gone ?? []).map(nodeId);
  switch (command.kind) {
    case 'add': {
      const added = await host.addStore(command.zone);
      say(`${added.name} started (pid ${added.pid}) and is joining`);
      await beginChange(host, { kind: 'join', member: memberOf(added), gone }, added.name, say, ending);
      await waitUntilApplied(host, say, ending, (members) => members.has(added.name));
      say(`${added.name} has joined`);
      return;
    }
    case 'replace': {
      const replaced = storeNamed(host, command.node);
      if (await hasLeft(host, replaced.name)) return changeMembers(host, { kind: 'remove', node: replaced.name }, say, ending);
      const added = await host.addStore(replaced.zone ?? '');
      say(`${added.name} started (pid ${added.pid}) and is replacing ${replaced.name}`);
      await beginChange(
        host,
        { kind: 'replace', node: nodeId(replaced.name), member: memberOf(added), gone },
        added.name,
        say,
        ending,
        replaced.name,
      );
      await waitUntilApplied(host, say, ending, (members) => members.has(added.name));
      await stopRemovedNode(host, replaced, say, ending);
      say(`${added.name} has replaced ${replaced.name}`);
      return;
    }
    case 'remove': {
      const leaving = storeNamed(host, command.node);
      // If it left while the supervisor was down, only its process remains to be stopped.
      if (!(await hasLeft(host, leaving.name)))
        await beginChange(host, { kind: 'leave', node: nodeId(leaving.name), gone }, null, say, ending, leaving.name);
      await waitUntilApplied(host, say, ending, (members) => !members.has(leaving.name));
      return stopRemovedNode(host, leaving, say, ending);
    }
    case 'drain':
    case 'weight': {
      const weight = command.kind === 'drain' ? 0 : command.weight;
      await beginChange(
        host,
        { kind: 'weigh', node: nodeId(storeNamed(host, command.node).name), weight, gone },
        null,
        say,
        ending,
      );
      await waitUntilApplied(host, say, ending, (members) => members.get(command.node) === weight);
      say(weight === 0 ? `${command.node} no longer holds any rows` : `${command.node} now has weight ${weight}`);
      return;
    }
    case 'cancel': {
      const { next, members } = await readMembers(host);
      await cancelChange(host);
      await waitUntilApplied(host, say, ending, () => true);
      // A process that was joining is no longer needed.
      for (const { node } of next ?? []) if (!members.some((member) => member.node === node)) await host.removeStore(node);
      say('the change was cancelled');
      return;
    }
    default:
      throw new CommandError('unknown membership change');
  }
}

/** @param newcomer the process that was started for the change, and is stopped again if the change is refused */
async function beginChange(
  host: MemberHost,
  change: MemberChange,
  newcomer: string | null,
  say: (line: string) => void,
  ending: AbortSignal,
  about: string | null = null,
): Promise<void> {
  const untilMs = performance.now() + BEGIN_TIMEOUT_MS;
  for (;;) {
    try {
      await requestChange(host, change, userName(), about ?? newcomer);
      say('a majority of the members agreed');
      return;
    } catch (error) {
      const mayWait = isRetryable(error) && performance.now() < untilMs && !ending.aborted;
      if (!mayWait) {
        if (newcomer === null) throw error;
        // The node that was asked may have died after the decision: another one then refuses the second request.
        if (await hasBegun(host, newcomer)) {
          say('a majority of the members agreed');
          return;
        }
        await host.removeStore(newcomer);
        throw error;
      }
      await delay(POLL_MS);
    }
  }
}

/** Whether the members have decided to take a new node in. */
async function hasBegun(host: MemberHost, newcomer: string): Promise<boolean> {
  const state = await readMembers(host).catch((): MembersState | null => null);
  return [...(state?.members ?? []), ...(state?.next ?? [])].some(({ node }) => node === newcomer);
}

/** Waits until the change is complete. @param isMade whether members and weights are as requested   @throws CommandError if cancelled */
async function waitUntilApplied(
  host: MemberHost,
  say: (line: string) => void,
  ending: AbortSignal,
  isMade: (members: ReadonlyMap<string, number>) => boolean,
): Promise<void> {
  let said = '';
  for (;;) {
    if (ending.aborted) throw new CommandError('the cluster is stopping; the change continues after the next start');
    const state = await readMembers(host).catch((): MembersState | null => null);
    if (state?.phase === 'stable' && state.members.every(({ node }) => state.adopted.includes(node) || !isRunning(host, node))) {
      if (isMade(new Map(state.members.map(({ node, weight }) => [node, weight])))) return;
      throw new CommandError('the change was cancelled');
    }
    const waiting = Object.entries(state?.slotsLeft ?? {}).filter(([, slots]) => slots > 0);
    const line = waiting.map(([node, slots]) => `${node} has ${slots} slots of the ring left to fetch`).join(', ');
    if (line !== '' && line !== said) say((said = line));
    await delay(POLL_MS);
  }
}

/** Stops a process that is no longer a member, once it has delivered its hints. */
async function stopRemovedNode(
  host: MemberHost,
  leaving: ProcessRecord,
  say: (line: string) => void,
  ending: AbortSignal,
): Promise<void> {
  const untilMs = performance.now() + HANDOVER_TIMEOUT_MS;
  while (isRunning(host, leaving.name) && !ending.aborted) {
    const hints = (await readMembers(host, leaving.name).catch(() => null))?.waiting.hints ?? 0;
    if (hints === 0) break;
    if (performance.now() > untilMs) {
      say(`${leaving.name} still has ${hints} hints for other nodes; anti-entropy will repair those`);
      break;
    }
    await delay(POLL_MS);
  }
  await host.removeStore(leaving.name);
  say(`${leaving.name} has left and was stopped`);
}

function storeNamed({ stores }: StoreNodes, name: string): ProcessRecord {
  const found = stores.find((store) => store.name === name);
  if (found !== undefined) return found;
  throw new CommandError(
    `there is no store node ${JSON.stringify(name)}: choose one of ${stores.map((store) => store.name).join(', ')}`,
  );
}

const isRunning = ({ stores }: StoreNodes, name: string): boolean =>
  stores.some((store) => store.name === name && store.state === 'running');

function memberOf({ name, zone, region, host, port }: ProcessRecord): RingMember {
  if (zone === null) throw new CommandError(`${name} is in no zone`);
  return { node: nodeId(name), zone, region, host, port, weight: 1 };
}
