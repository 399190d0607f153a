/** A zone's status. Process states take precedence over network faults: a dead zone is never shown as slow or cut off. */
import type { ConsoleProcess, ConsoleState, ConsoleZone } from '@app/contracts';

export type ZoneStatus = 'up' | 'partly up' | 'starting' | 'paused' | 'dead' | 'unreachable' | 'slow' | 'cut off';

/** Shapes that can be told apart without colour. */
export const MARKS: Readonly<Record<ZoneStatus, string>> = {
  up: '●',
  'partly up': '◐',
  starting: '◌',
  paused: '‖',
  dead: '✕',
  unreachable: '?',
  slow: '◔',
  'cut off': '⌿',
};

export function zoneStatus({ processes, zones }: Pick<ConsoleState, 'processes' | 'zones'>, zone: string): ZoneStatus {
  const states = processes.flatMap((process) => (process.zone === zone ? process.state : []));
  return statusOf(states, zones.find((one) => one.zone === zone)?.harm ?? null);
}

/** Returns the status of a zone or a region from the states of its processes. */
export function statusOf(states: readonly ConsoleProcess['state'][], harm: ConsoleZone['harm']): ZoneStatus {
  const all = (state: ConsoleProcess['state']): boolean => states.length > 0 && states.every((one) => one === state);
  if (all('exited')) return 'dead';
  if (all('unreachable')) return 'unreachable';
  if (all('paused')) return 'paused';
  if (states.some((state) => state === 'starting' || state === 'waiting')) return 'starting';
  if (!all('running')) return 'partly up';
  return harm === 'cut' ? 'cut off' : (harm ?? 'up');
}

/** Returns, for example, `zone-a up, zone-b dead`. */
export const describeZones = (state: Pick<ConsoleState, 'processes' | 'zones'>): string =>
  state.zones.map(({ zone }) => `${zone} ${zoneStatus(state, zone)}`).join(', ');

/** Returns the pairs of running nodes in which at least one node considers the other down, which indicates a partition. */
export function cutLinks({ processes, nodes }: Pick<ConsoleState, 'processes' | 'nodes'>): [string, string][] {
  const isRunning = (name: string): boolean => processes.some((process) => process.name === name && process.state === 'running');
  const pairs = nodes.flatMap(({ node, told }) =>
    (told?.down ?? []).map((other): [string, string] => (node < other ? [node, other] : [other, node])),
  );
  const distinct = new Map(pairs.map((pair) => [pair.join(' '), pair]));
  return [...distinct.values()].filter((pair) => pair.every(isRunning));
}
