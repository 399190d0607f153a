/**
 * Adds, removes, replaces and reweights store nodes while the cluster serves requests. A new node runs before it joins, and a node
 * that leaves is retired after it has delivered its hints. A change that cannot complete remains until it is cancelled.
 *
 * The members complete a change on their own. Running an interrupted command again resumes a change that is still in progress.
 */
import { ADMIN_API, callTo } from '@app/admin-api';
import { nodeId, type RingMember } from '@app/contracts';
import { hostsIn, type MemberChange } from '@app/store';
import { CommandError } from '@app/terminal';
import type { MemberCommand } from '../supervisor-protocol.js';
import {
  begin,
  callAnyMember,
  type NewNode,
  RESPONSE_TIMEOUT_MS,
  type StepPorts,
  waitForHints,
  waitUntilApplied,
} from './change-steps.js';
import { hasLeft, includes, type MembersPoll, newcomerIn, pollMembers } from './read-members.js';

/** The steps that differ between a local cluster (local-nodes.ts) and a production deployment (host-nodes.ts). */
export interface NodeLifecycle {
  /** Obtains a new store node, and returns its name once its change has begun. */
  admit(request: NewNode): Promise<string>;
  /** Takes a store node out of service. The node has left the members, or has never been a member. */
  retire(name: string): Promise<void>;
}

export interface MembershipPorts extends StepPorts {
  readonly nodes: NodeLifecycle;
}

/** @throws CommandError with the reason. A change that has already begun remains in progress. */
export async function changeMembers(ports: MembershipPorts, command: MemberCommand): Promise<void> {
  const { cluster, nodes } = ports;
  const { print } = ports.output;
  const gone = (command.gone ?? []).map(nodeId);
  const before = await pollMembers(cluster);
  const newcomer = newcomerIn(before.latest);
  switch (command.kind) {
    case 'add': {
      const target = command.zone;
      const isJoin = newcomer !== undefined && hostsIn(before.latest!.next!).length > hostsIn(before.latest!.members).length;
      const isResumed = isJoin && (target === undefined || target === newcomer.zone || target === newcomer.node);
      if (isResumed) print(`${newcomer.node} is already joining`);
      const added = isResumed ? newcomer.node : await nodes.admit({ target, gone, isNewZone: command.isNewZone });
      await waitUntilApplied(ports, (members) => includes(members, added));
      return print(`${added} has joined`);
    }
    case 'replace': {
      const name = command.node;
      const zone = await zoneOf(ports, before, name);
      if (hasLeft(before, name)) return retireAfterChange(ports, before, name);
      const added = await nodes.admit({ target: command.with ?? zone, replaces: name, gone });
      await retireAfterChange(ports, before, name);
      return print(`${added} has replaced ${name}`);
    }
    case 'remove': {
      const name = command.node;
      await zoneOf(ports, before, name);
      if (!hasLeft(before, name)) await begin(ports, { kind: 'leave', node: nodeId(name), gone });
      return retireAfterChange(ports, before, name);
    }
    case 'drain':
    case 'weight': {
      const name = command.node;
      await zoneOf(ports, before, name);
      const weight = command.kind === 'weight' ? command.weight : 0;
      const change: MemberChange = { kind: 'weigh', node: nodeId(name), weight, gone };
      const hasWeight = (members: readonly RingMember[] | null = null): boolean =>
        hostsIn(members ?? []).find(({ node }) => node === name)?.weight === weight;
      if (!hasWeight(before.latest?.next) || hasWeight(before.latest?.members)) await begin(ports, change);
      await waitUntilApplied(ports, hasWeight);
      return print(weight === 0 ? `${name} no longer holds any rows` : `${name} now has weight ${weight}`);
    }
    case 'cancel': {
      await callAnyMember(cluster, null, callTo(ADMIN_API.cancelChange, { timeoutMs: RESPONSE_TIMEOUT_MS }));
      const { latest } = await waitUntilApplied(ports, () => true);
      if (newcomer !== undefined && !includes(latest?.members, newcomer.node)) await nodes.retire(newcomer.node);
      return print('the change was cancelled');
    }
    default:
      throw new CommandError('unknown membership change');
  }
}

/**
 * Retires a node after its removal has completed and it has delivered its hints. Does not wait for the removal if the node is
 * already not a member.
 */
async function retireAfterChange(ports: MembershipPorts, before: MembersPoll, name: string): Promise<void> {
  const isOut = hasLeft(before, name) && !includes(before.latest?.members, name);
  const after = isOut ? before : await waitUntilApplied(ports, (members) => !includes(members, name));
  const running = new Map([...before.responding, ...after.responding].map((store) => [store.name, store]));
  for (const store of running.values()) if ((store.workerOf ?? store.name) === name) await waitForHints(ports, store);
  await ports.nodes.retire(name);
}

/** @throws CommandError if there is no such store node */
async function zoneOf({ cluster }: MembershipPorts, { latest }: MembersPoll, name: string): Promise<string> {
  const processes = (await cluster.status()).processes.filter(({ role }) => role === 'store');
  const host = processes.find((store) => store.name === name)?.workerOf;
  if (host !== undefined)
    throw new CommandError(`${name} is a worker of ${host}: change that host, or restart it with triptych serve --workers`);
  // A member that has no agent is not among the processes.
  const zones = new Map<string, string>([
    ...hostsIn(latest?.members ?? []).map(({ node, zone }) => [node, zone] as const),
    ...processes.flatMap((store) => (store.workerOf === undefined ? [[store.name, store.zone ?? ''] as const] : [])),
  ]);
  const zone = zones.get(name);
  if (zone !== undefined) return zone;
  throw new CommandError(`there is no store node ${JSON.stringify(name)}: choose one of ${[...zones.keys()].join(', ')}`);
}
