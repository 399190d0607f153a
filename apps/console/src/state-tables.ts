/** The tables of store nodes and circuits, and the list of events. */
import { h, type JSX } from './preact.js';
import type { ConsoleCircuit, ConsoleNode, ConsoleProcess, ConsoleState } from '@app/contracts';
import { percent, timeOfDay } from './quantities.js';

export function nodeTable({ nodes, processes }: ConsoleState): JSX.Element {
  const columns = [
    'Node',
    'State',
    'Share',
    'Disk',
    'Hints waiting',
    'Delivered',
    'Rows repaired',
    'Damaged',
    'Slots unsynced',
    'Last in sync',
    'Peers down',
  ];
  return h('section', { class: 'panel', 'aria-labelledby': 'nodes-title' }, [
    h('h2', { id: 'nodes-title' }, 'Store nodes'),
    h(
      'div',
      { class: 'scroll', role: 'region', 'aria-labelledby': 'nodes-title', tabIndex: 0 },
      h('table', { class: 'nodes' }, [
        h(
          'thead',
          {},
          h(
            'tr',
            {},
            columns.map((name) => h('th', { key: name, scope: 'col' }, name)),
          ),
        ),
        h(
          'tbody',
          {},
          nodes.map((node) => nodeLine(node, processes.find(({ name }) => name === node.node)?.state ?? 'exited')),
        ),
      ]),
    ),
  ]);
}

function nodeLine({ node, zone, share, told }: ConsoleNode, state: ConsoleProcess['state']): JSX.Element {
  const figure = (name: string, value: number | string | undefined, isBad = false) =>
    h('td', { key: name, class: isBad ? 'bad' : '' }, value ?? '–');
  const names = (all: readonly string[] | undefined) =>
    all === undefined ? undefined : all.length === 0 ? 'none' : all.join(' ');
  return h('tr', { key: node }, [
    h('th', { scope: 'row' }, [node, ' ', h('span', { class: 'quiet' }, zone)]),
    figure(
      'state',
      told === null && state === 'running'
        ? 'no response'
        : state === 'exited'
          ? 'dead'
          : state === 'running' && !told?.isReady
            ? 'not ready'
            : state,
      state !== 'running' || !told?.isReady,
    ),
    figure('share', share === null ? 'not a member' : percent(share)),
    figure('storage', told?.storage, told !== null && told.storage !== 'open'),
    figure('waiting', told?.hintsWaiting, (told?.hintsWaiting ?? 0) > 0),
    figure('replayed', told?.hintsReplayed),
    figure('repaired', told?.rowsRepaired),
    figure('damaged', told?.damagedRows, (told?.damagedRows ?? 0) > 0),
    figure('unsynced', told?.slotsUnsynced, (told?.slotsUnsynced ?? 0) > 0),
    figure('agreed', agreement(told), (told?.leastAgreed?.agoMs ?? 0) > AGREED_WITHIN_MS),
    figure('down', names(told?.down), (told?.down.length ?? 0) > 0),
  ]);
}

/** Time without a Merkle tree match after which a peer is flagged. Trees are compared every few seconds. */
const AGREED_WITHIN_MS = 60_000;

/** Describes the peer whose Merkle tree has gone longest without a match. */
function agreement(told: ConsoleNode['told']): string | undefined {
  if (told === null) return undefined;
  if (told.leastAgreed === null) return 'no peer';
  const { peer, agoMs } = told.leastAgreed;
  return agoMs === null ? `${peer}: never` : `${peer}: ${Math.round(agoMs / 1_000)} s ago`;
}

const MARKS: Readonly<Record<ConsoleCircuit['state'], string>> = { closed: '●', 'half-open': '◐', open: '✕' };

export function circuitTable({ circuits }: ConsoleState): JSX.Element {
  const gateways = [...new Set(circuits.map(({ gateway }) => gateway))].sort();
  // Services come before the circuits of store nodes, whose names contain a slash.
  const names = [...new Set(circuits.map(({ circuit }) => circuit))]
    .sort()
    .sort((a, b) => Number(a.includes('/')) - Number(b.includes('/')));
  const shown = (gateway: string, name: string) => {
    const state = circuits.find((one) => one.gateway === gateway && one.circuit === name)?.state;
    return h(
      'td',
      { key: gateway, class: state ?? 'quiet' },
      state === undefined ? 'unused' : [h('span', { 'aria-hidden': 'true' }, `${MARKS[state]} `), state],
    );
  };
  return h('section', { class: 'panel', 'aria-labelledby': 'circuits-title' }, [
    h('h2', { id: 'circuits-title' }, 'Circuits'),
    circuits.length === 0
      ? h('p', { class: 'quiet' }, 'No gateway reports a circuit.')
      : h(
          'div',
          { class: 'scroll', role: 'region', 'aria-labelledby': 'circuits-title', tabIndex: 0 },
          h('table', { class: 'circuits' }, [
            h(
              'thead',
              {},
              h('tr', {}, [
                h('th', { scope: 'col' }, 'Dependency'),
                ...gateways.map((gateway) => h('th', { key: gateway, scope: 'col' }, gateway)),
              ]),
            ),
            h(
              'tbody',
              {},
              names.map((name) =>
                h('tr', { key: name }, [h('th', { scope: 'row' }, name), ...gateways.map((gateway) => shown(gateway, name))]),
              ),
            ),
          ]),
        ),
  ]);
}

/** Lists the events, newest first. */
export function timeline({ events }: ConsoleState): JSX.Element {
  return h('section', { class: 'panel', 'aria-labelledby': 'timeline-title' }, [
    h('h2', { id: 'timeline-title' }, 'Events'),
    events.length === 0
      ? h('p', { class: 'quiet' }, 'No events yet.')
      : h(
          'ol',
          { class: 'timeline', tabIndex: 0, 'aria-labelledby': 'timeline-title' },
          events
            .toReversed()
            .map(({ id, atMs, kind, text }) =>
              h('li', { key: id, class: kind }, [
                h('time', { dateTime: new Date(atMs).toISOString() }, timeOfDay(atMs)),
                h('span', { class: 'kind' }, kind),
                h('span', { class: 'text' }, text),
              ]),
            ),
        ),
  ]);
}
