/**
 * Takes one zone out of service for the duration of a search. The responses must confirm that the zone is down, because with
 * an ineffective fault the search would report the capacity of the healthy cluster.
 */
import { readAchieved } from '@app/history';
import { unlessAborted, waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { type DrillPorts, inPhase } from '../drill-ports.js';
import { affectedBy, harmedBy } from '../faults/fault-effects.js';
import { FaultInjector } from '../faults/fault-injector.js';
import { type CheckedList, listPath } from '../load/checked-list.js';
import { machineClock as clock } from '../load/machine-clock.js';
import { zoneIn } from '../load/node-http.js';
import type { ClaimedAnswer } from '../load/sample.js';
import { checkScript } from '../script/check-script.js';
import type { DrillScript, Fault } from '../script/drill-script.js';
import { requestOnce } from '../target/entrance.js';
import { readyProcesses } from '../target/healthy-cluster.js';
import { newUserPrefix } from '../target/test-users.js';
import type { TestedCluster } from '../target/tested-cluster.js';

export interface ZoneLoss {
  readonly zone: string;
  readonly fault: Fault;
  /** How long the fault may take to become effective. */
  readonly withinS: number;
}

export interface LostZone {
  readonly zone: string;
  /** Undoes the fault, and waits for the zone to recover. Further calls only wait. */
  readonly restore: () => Promise<void>;
}

const LOSING: ReadonlySet<Fault['kind']> = new Set(['exec', 'external', 'kill', 'stop', 'pause', 'cut']);
const KILLED_WITHIN_S = 60;
const HEALTHY_WITHIN_MS = 60_000;
const PROBES = 12;
const PROBE_TIMEOUT_MS = 3_000;
const PROBE_PAUSE_MS = 500;
/** How long the remaining zones and a load balancer may take to detect the loss. */
const FAILOVER_WITHIN_MS = 15_000;

/**
 * @param script a script whose only step is the fault, or null to kill a zone of a local cluster
 * @throws CommandError unless the fault takes down exactly one of several zones
 */
export function zoneLossOf(script: DrillScript | null, tested: TestedCluster): ZoneLoss {
  if (tested.zones.length < 2)
    throw new CommandError('a capacity search requires at least two zones, but the drill found only one');
  if (script === null) {
    const { zone } = tested.targets!;
    return { zone, fault: { kind: 'kill', target: zone }, withinS: KILLED_WITHIN_S };
  }
  const { steps } = checkScript(script, tested);
  const { fault, forS } = steps[0]!;
  const zones = harmedBy(fault, affectedBy(fault, tested.processes));
  if (steps.length > 1 || zones.length !== 1 || !LOSING.has(fault.kind))
    throw new CommandError(
      'the script of a capacity search must have exactly one step, which names one zone and takes it out of service',
    );
  return { zone: zones[0]!, fault, withinS: forS };
}

/** Whether a gateway or a replica of `zone` took part in a response. */
export const namesZone = ({ servedBy, achieved }: Pick<ClaimedAnswer, 'servedBy' | 'achieved'>, zone: string): boolean =>
  zoneIn(servedBy) === zone || (readAchieved(achieved)?.zones.includes(zone) ?? false);

/**
 * If `work` fails, the fault stays in the undo list.
 * @param healthyWithinMs how long a deployment may take to recover from the overload of the first search
 * @throws CommandError if the deployment still cannot survive the loss of a zone
 */
export async function withZoneLost<T>(
  loss: ZoneLoss,
  tested: TestedCluster,
  list: CheckedList,
  { undoList, output, signal }: DrillPorts,
  work: (lost: LostZone) => Promise<T>,
  healthyWithinMs: number = HEALTHY_WITHIN_MS,
): Promise<{ readonly result: T; readonly notUndone: readonly string[] }> {
  if (tested.kind === 'deployment') await unlessAborted(readyProcesses(tested.cluster!, true, output, healthyWithinMs), signal);
  const log = (line: string): void => output.print(`      ${line}`);
  const injector = new FaultInjector(tested.cluster, tested.processes, undoList, log, signal, tested.outages);
  try {
    const active = await injector.begin(loss.fault);
    await inPhase(output, `waiting until ${loss.zone} is lost`, untilLost(loss, tested, list, signal));
    let ending: Promise<void> | undefined;
    const restore = (): Promise<void> => (ending ??= injector.end(active));
    const result = await work({ zone: loss.zone, restore });
    await restore();
    return { result, notUndone: injector.notRecovered };
  } finally {
    injector.close();
  }
}

async function untilLost(
  { zone, withinS }: ZoneLoss,
  { zones, gateways, access }: TestedCluster,
  list: CheckedList,
  signal: AbortSignal,
): Promise<void> {
  const urls = gateways.filter((_, index) => zones[index] !== zone).flat();
  const prefix = newUserPrefix();
  // A read at ALL involves every replica that can still respond.
  const probe = (_: unknown, index: number) =>
    requestOnce(
      urls[index % urls.length]!,
      access,
      { method: 'GET', path: listPath(list, `${prefix}${index}`), headers: { consistency: 'all, quorum' } },
      PROBE_TIMEOUT_MS,
    ).catch(() => null);
  const startMs = clock.monotonicMs();
  let seenMs = startMs;
  const isLost = async (): Promise<boolean> => {
    const probedMs = clock.monotonicMs();
    const responses = await unlessAborted(Promise.all(Array.from({ length: PROBES }, probe)), signal);
    const served = responses.flatMap((response) => (response?.status === 200 ? [response.headers] : []));
    if (
      served.some((headers) =>
        namesZone({ servedBy: headers['served-by'] ?? '', achieved: headers['consistency-achieved'] ?? '' }, zone),
      )
    ) {
      seenMs = probedMs;
      if (probedMs - startMs > 1_000 * withinS)
        throw new CommandError(
          `${zone} still serves requests ${withinS} s after the fault began: check the fault, or raise its forS`,
        );
      return false;
    }
    return served.length === PROBES || probedMs - seenMs > FAILOVER_WITHIN_MS;
  };
  await waitUntil(isLost, { intervalMs: PROBE_PAUSE_MS, signal });
}
