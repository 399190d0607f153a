/** Draws the ring: zones as sectors with their nodes, cuts between nodes, and lines to the replicas of the watched list. */
import { h, type JSX } from './preact.js';
import type { ConsoleState } from '@app/contracts';
import { plural } from './quantities.js';
import type { ReplicaTable } from './replica-table.js';
import { ringLayout } from './ring-layout.js';
import { cutLinks, describeZones } from './zone-status.js';

const SIZE = 420;
const CENTRE = SIZE / 2;
const RADIUS = 142;
const NODE_RADIUS = 21;
/** Horizontal margin for zone labels. */
const NAME_ROOM = 24;

/** The symbols that are shown instead of a node's name when the node is in one of these states. */
const NODE_MARKS: Readonly<Record<string, string>> = { exited: '✕', paused: '‖', unreachable: '?' };

export function ringView(state: ConsoleState, list: ReplicaTable | null, user: string): JSX.Element {
  const { zones, nodes } = ringLayout(state.nodes, RADIUS, CENTRE);
  const stateOf = (name: string) => state.processes.find((process) => process.name === name)?.state ?? 'exited';
  const placeOf = (name: string) => nodes.find(({ node }) => node === name);
  return h(
    'svg',
    {
      class: 'ring',
      viewBox: `${-NAME_ROOM} 0 ${SIZE + 2 * NAME_ROOM} ${SIZE}`,
      role: 'img',
      'aria-label': `Ring of ${plural(nodes.length, 'node')} in ${plural(zones.length, 'zone')}: ${describeZones(state)}`,
    },
    [
      ...zones.map(({ zone, index, arc, label }) => [
        h('path', {
          key: `arc ${zone}`,
          class: `arc zone-${index % 6} ${cssName(state.zones.find((one) => one.zone === zone)?.state ?? 'checking')}`,
          d: arc,
        }),
        h(
          'text',
          {
            key: `name ${zone}`,
            class: 'zone-name',
            x: label.x,
            y: label.y,
            'text-anchor': anchorAt(label.x),
            'dominant-baseline': 'middle',
          },
          zone,
        ),
      ]),
      ...cutLinks(state).map(([one, other]) => {
        const [from, to] = [placeOf(one), placeOf(other)];
        return (
          from &&
          to &&
          h('path', {
            key: `cut ${one} ${other}`,
            class: 'cut-link',
            d: `M ${from.x} ${from.y} Q ${CENTRE} ${CENTRE} ${to.x} ${to.y}`,
          })
        );
      }),
      ...(list?.replicas ?? []).map(({ node, status }) => {
        const place = placeOf(node);
        return (
          place && h('line', { key: `spoke ${node}`, class: `spoke ${status}`, x1: CENTRE, y1: CENTRE, x2: place.x, y2: place.y })
        );
      }),
      ...nodes.map(({ node, index, x, y }) =>
        h('g', { key: node, class: `node zone-${index % 6} ${stateOf(node)}` }, [
          h('circle', { cx: x, cy: y, r: NODE_RADIUS }),
          h('text', { x, y: y + 1, 'text-anchor': 'middle', 'dominant-baseline': 'middle' }, NODE_MARKS[stateOf(node)] ?? node),
        ]),
      ),
      h('circle', { class: 'hub', cx: CENTRE, cy: CENTRE, r: 36 }),
      h(
        'text',
        { class: 'hub-name', x: CENTRE, y: CENTRE + 1, 'text-anchor': 'middle', 'dominant-baseline': 'middle' },
        user.length > 7 ? `${user.slice(0, 6)}…` : user,
      ),
    ],
  );
}

/** Labels extend away from the ring, so that nodes do not cover them. */
const anchorAt = (x: number): string => (Math.abs(x - CENTRE) < NODE_RADIUS ? 'middle' : x > CENTRE ? 'start' : 'end');

const cssName = (status: string): string => status.replace(' ', '-');
