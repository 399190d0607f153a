/** Renders the whole page from the model. */
import { h, type JSX } from './preact.js';
import type { ConsoleState } from '@app/contracts';
import { cacheView } from './cache-view.js';
import type { ConsoleActions } from './console-actions.js';
import type { ConsoleModel } from './console-model.js';
import { listView } from './list-view.js';
import { regionsView } from './regions-view.js';
import { replicaTable } from './replica-table.js';
import { ringView } from './ring-view.js';
import { circuitTable, nodeTable, timeline } from './state-tables.js';
import { verdictView } from './verdict-view.js';
import { zoneCard } from './zone-card.js';

const CONNECTIONS: Readonly<Record<ConsoleModel['connection'], string>> = {
  connecting: 'connecting …',
  live: 'live',
  lost: 'connection lost, reconnecting …',
  refused: 'access denied',
};

/** Shortens the UUID of a local cluster, and leaves any other id as it is. */
const shortId = (clusterId: string): string => clusterId.replace(/^([0-9a-f]{8})-[0-9a-f-]{27}$/, '$1');

export function consoleView(model: ConsoleModel, actions: ConsoleActions): JSX.Element {
  const { connection, state, samples, notice } = model;
  const list = state?.list ?? null;
  const user = list?.user ?? '';
  const own = state?.regions?.find(({ isOwn }) => isOwn);
  const nowMs = Math.max(0, ...Object.values(samples).map((own) => own.at(-1)?.atMs ?? 0));
  return h('main', { class: connection }, [
    h('header', { class: 'top' }, [
      h('h1', {}, 'Triptych'),
      state === null
        ? null
        : h(
            'p',
            { class: 'quiet cluster' },
            `${own === undefined ? '' : `${own.name}, `}cluster ${shortId(state.cluster.clusterId)}, ${state.cluster.epoch === null ? 'membership unknown' : `epoch ${state.cluster.epoch}`}${state.cluster.phase === 'joint' ? ', membership changing' : ''}, ${state.cluster.replicationFactor} replicas`,
          ),
      h('p', { class: 'connection', role: 'status' }, CONNECTIONS[connection]),
    ]),
    verdictView(model),
    h('div', { class: `said ${notice?.tone ?? ''}` }, [
      h('p', { role: 'status' }, notice?.text),
      notice?.tone === 'failed' ? h('button', { type: 'button', onClick: () => actions.dismiss() }, 'Dismiss') : null,
    ]),
    state === null
      ? null
      : [
          regionsView(state, actions),
          h('div', { key: 'overview', class: 'overview' }, [
            h('section', { class: 'panel ring-panel', 'aria-labelledby': 'ring-title' }, [
              h('h2', { id: 'ring-title' }, 'Ring'),
              ringView(state, list === null ? null : replicaTable(list), user),
              h('p', { class: 'legend quiet' }, [
                list === null
                  ? null
                  : `Lines from the centre lead to the replicas of the watched list: solid if they agree, dashed if one differs, dotted if one does not respond. `,
                'Red arcs join nodes that cannot reach each other.',
              ]),
            ]),
            h('section', { class: 'zones', 'aria-labelledby': 'zones-title' }, [
              h('h2', { id: 'zones-title' }, own === undefined ? 'Zones' : `Zones of ${own.name}`),
              h(
                'div',
                { class: 'cards' },
                state.zones.map((zone, index) =>
                  zoneCard(state, { zone, index, samples: samples[zone.zone] ?? [], nowMs }, actions),
                ),
              ),
              missingControls(state),
            ]),
            listView(
              { list, nodes: state.nodes, zones: state.cluster.readOnly ? [] : state.zones.map(({ zone }) => zone) },
              actions,
            ),
          ]),
          nodeTable(state),
          cacheView(state),
          h('div', { key: 'lower', class: 'lower' }, [circuitTable(state), timeline(state)]),
        ],
  ]);
}

/** Explains why controls are missing, if any are. */
function missingControls({ cluster }: ConsoleState): JSX.Element | null {
  if (cluster.faults) return null;
  const text = cluster.readOnly
    ? ['This console is read-only. Only the console of ', h('code', {}, 'triptych start'), ' can change lists or inject faults.']
    : ['To kill, pause, slow or cut zones from here, start the cluster with ', h('code', {}, '--faults'), '.'];
  return h('p', { key: 'no-faults', class: 'notice' }, text);
}
