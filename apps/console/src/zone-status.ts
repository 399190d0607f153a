/** How the page shows the states of zones, and the links between nodes. */
import type { ConsoleState, ZoneState } from '@app/contracts';

/** Shapes that can be told apart without colour. */
export const MARKS: Readonly<Record<ZoneState, string>> = {
  up: '●',
  'partly up': '◐',
  checking: '◌',
  starting: '◌',
  paused: '‖',
  dead: '✕',
  unreachable: '?',
  'cut off': '⌿',
  'no quorum': '✕',
  'disk full': '!',
  'not ready': '○',
};

/** Returns, for example, `zone-a up, zone-b dead`. */
export const describeZones = ({ zones }: Pick<ConsoleState, 'zones'>): string =>
  zones.map(({ zone, state }) => `${zone.startsWith('zone') ? '' : 'zone '}${zone} ${state}`).join(', ');

/** Returns the pairs of running nodes in which at least one node considers the other down, which indicates a partition. */
export function cutLinks({ processes, nodes }: Pick<ConsoleState, 'processes' | 'nodes'>): [string, string][] {
  const isRunning = (name: string): boolean => processes.some((process) => process.name === name && process.state === 'running');
  const pairs = nodes.flatMap(({ node, told }) =>
    (told?.down ?? []).map((other): [string, string] => (node < other ? [node, other] : [other, node])),
  );
  const distinct = new Map(pairs.map((pair) => [pair.join(' '), pair]));
  return [...distinct.values()].filter((pair) => pair.every(isRunning));
}
