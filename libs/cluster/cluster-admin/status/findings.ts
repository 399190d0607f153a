/** Lists what is missing in a cluster, and what an operator can do about it. */
import { hostsIn, workersIn } from '@app/store';
import { commandTo, counted } from '@app/terminal';
import type { ProcessRecord } from '../cluster-file.js';
import { isCutOff, unreachedBy } from './availability.js';
import { type Fault, gatewayFault, storeFault } from './process-faults.js';
import { membershipOf, type Survey } from './survey.js';

export interface Finding {
  /** The name of the process, or of a runtime setting. */
  readonly process: string;
  readonly detail: string;
  /** Null if the detail says all that is known. */
  readonly remedy: string | null;
}

const NETWORK_REMEDY = 'check the network between them, and the addresses that they advertise';

export function findingsOf(survey: Survey): Finding[] {
  const { processes, neverStarted = [] } = survey.record;
  const { members = [], next } = membershipOf(survey) ?? {};
  const everyone = new Set<string>([...members, ...(next ?? [])].map(({ node }) => node));
  const unlisted = [...everyone].filter((node) => !processes.some(({ name }) => name === node));
  const voters = [...everyone].filter((node) => storeFault(node, survey.stores.get(node)) === null);
  const responds = (name: string): boolean => survey.stores.has(name) || survey.gateways.has(name);
  // The finding about a host's first process covers the workers that are down with it.
  const isListed = ({ name, workerOf }: ProcessRecord): boolean => workerOf === undefined || responds(name) || responds(workerOf);
  return [
    ...(survey.risks ?? []).map(({ name, detail }) => ({
      process: name,
      detail,
      remedy: `to undo this, run ${commandTo('settings', '--unset', name)}`,
    })),
    ...workerFindings(survey),
    ...processes.filter(isListed).flatMap((process) => processFinding(survey, process, everyone.has(process.name), voters) ?? []),
    // One finding covers both processes of a host.
    ...neverStarted
      .filter(({ name }) => !neverStarted.some((store) => name === `gateway-${store.name}`))
      .map(({ name }) => ({
        process: name,
        detail: `${name} has joined, but has never started`,
        remedy: `run ${commandTo('serve')} on its host, or ${commandTo('members', 'remove', name)}`,
      })),
    ...unlisted.map((node) => ({
      process: node,
      detail: `${node} is a member, but has no known admin port`,
      remedy: `start it with TRIPTYCH_CLUSTER_DIR and TRIPTYCH_ADMIN_SEEDS. ${replacement(node)}`,
    })),
  ];
}

/** Lists the hosts that begin a membership change by themselves: to join the cluster, or to change their number of workers. */
export function pendingChangesOf(survey: Survey): Finding[] {
  const { members = [], next } = membershipOf(survey) ?? {};
  const joins = survey.record.processes.flatMap(({ name, isJoining }) =>
    isJoining && survey.stores.has(name) && ![...members, ...(next ?? [])].some(({ node }) => node === name)
      ? {
          process: name,
          detail: `${name} is about to join`,
          remedy: `if this takes long, read the log of ${name}, or stop that host`,
        }
      : [],
  );
  return [...workerChangesOf(survey), ...joins];
}

/** Lists the hosts that are still changing their number of workers. */
export const workerChangesOf = (survey: Survey): Finding[] =>
  workerFindings(survey).filter(({ process }) => survey.stores.get(process)?.isResizeCancelled !== true);

/** Returns what `status --wait` still waits for although the verdict may be positive. */
export const pendingOf = (survey: Survey): string | undefined =>
  pendingChangesOf(survey)[0]?.detail ??
  (membershipOf(survey)?.next ? 'a membership change is in progress' : undefined) ??
  [...survey.gateways].flatMap(([name, { draining }]) => (draining ? `${name} is shutting down` : []))[0];

/** Lists the hosts that do not have their configured number of workers. */
function workerFindings(survey: Survey): Finding[] {
  const { members = [] } = membershipOf(survey) ?? {};
  return hostsIn(members).flatMap(({ node }) => {
    const count = 1 + workersIn(members, node).length;
    const { workers = count, isResizeCancelled, resizeObstacle } = survey.stores.get(node) ?? {};
    if (workers === count) return [];
    const change = `from ${count} to ${counted(workers, 'worker')}`;
    const [detail, remedy] = isResizeCancelled
      ? [
          `the change of ${node} ${change} was cancelled`,
          `the change begins again when ${node} restarts, unless you pass --workers ${count}`,
        ]
      : [`${node} is changing ${change}`, resizeObstacle ?? `if this takes long, the log of ${node} says what it is waiting for`];
    return { process: node, detail, remedy };
  });
}

/** A broken link to a node that is not among the `voters` is not listed, because that node has its own finding. */
function processFinding(survey: Survey, process: ProcessRecord, isMember: boolean, voters: readonly string[]): Finding | null {
  const { name, role, state } = process;
  const finding = (detail: string, remedy: string | null): Finding => ({ process: name, detail, remedy });
  if (role === 'round-robin') return null;
  if (state === 'paused') return finding(`${name} is paused`, `run ${commandTo('process', 'resume', name)}`);
  if (state === 'exited') return finding(`${name} is not running`, `run ${commandTo('process', 'start', name)}`);
  if (state !== 'running') return finding(`${name} is ${state}`, null);
  if (role === 'cassandra' || role === 'cache') return null;
  const gateway = survey.gateways.get(name);
  const fault = role === 'store' ? storeFault(name, survey.stores.get(name)) : gatewayFault(name, gateway);
  if (fault !== null) return finding(fault.detail, remedyFor(fault, process, isMember));
  const unreached = voters.filter((node) =>
    gateway === undefined ? node !== name && isCutOff(survey, name, node) : unreachedBy(gateway).includes(node),
  );
  return unreached.length === 0 ? null : finding(`${name} cannot reach ${unreached.join(', ')}`, NETWORK_REMEDY);
}

function remedyFor(
  { kind }: Fault,
  { name: own, host, workerOf, isEmbedded, replicaOf }: ProcessRecord,
  isMember: boolean,
): string | null {
  const name = workerOf ?? own;
  const start = `check that it is running on ${host}, and that its admin port is reachable`;
  if (replicaOf !== undefined && kind === 'unresponsive')
    return `${start}: behind a firewall, set and open TRIPTYCH_PORT_ADMIN. A replica that has stopped expires within 30 seconds`;
  const remedies: Readonly<Record<Fault['kind'], string | null>> = {
    unresponsive: workerOf
      ? `read the log of ${workerOf}, and check that all ports of its workers are reachable`
      : isMember
        ? `${start}. ${replacement(name)}`
        : isEmbedded
          ? `${start}. If it is retired, run ${commandTo('members', 'remove', name)}`
          : start,
    storage: `free some space on its disk. If the disk has failed, run ${commandTo('members', 'replace', name)}`,
    'lost-store':
      'stop the hosts that started without their volumes, mount the volumes, and start the hosts. If the volumes are permanently ' +
      `lost, run ${commandTo('restore', '--from', 'BACKUP')} if all lists are lost, or accept the loss with ${commandTo('restore', '--cancel')}`,
    syncing: `wait for it with ${commandTo('status', '--wait', '1h')}`,
    damage: 'the node repairs these rows from the other replicas. If the count does not fall, see docs/operate/recovery.md',
    'not-ready': null,
  };
  return remedies[kind];
}

const replacement = (name: string): string => `If it is permanently lost, run ${commandTo('members', 'replace', name)}`;
