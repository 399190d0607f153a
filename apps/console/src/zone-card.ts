/** A zone's card: its status, its gateway's traffic, and the fault buttons. */
import { h, type JSX } from './preact.js';
import type { ConsoleState, ConsoleZone, ZoneAction, ZoneSample } from '@app/contracts';
import type { ConsoleActions } from './console-actions.js';
import { milliseconds, rate } from './quantities.js';
import { sparkline } from './sparkline.js';
import { MARKS } from './zone-status.js';

const WIDTH = 240;
const HEIGHT = 44;
export type Harm = readonly [action: ZoneAction, name: string, title: string];
const HARMS: readonly Harm[] = [
  ['kill', 'Kill', 'Send SIGKILL to all its processes'],
  ['pause', 'Pause', 'Send SIGSTOP to all its processes'],
  ['slow', 'Slow', 'Delay its outgoing traffic by 40 ms'],
  ['cut', 'Cut', 'Block all traffic to and from the zone'],
];

export interface ZoneCard {
  readonly zone: ConsoleZone;
  readonly index: number;
  readonly samples: readonly ZoneSample[];
  /** Time of the newest sample from any zone. */
  readonly nowMs: number;
}

export function zoneCard(state: ConsoleState, card: ZoneCard, actions: ConsoleActions): JSX.Element {
  const { index, samples, nowMs } = card;
  const { zone, state: status, sample, harm } = card.zone;
  const { line, area, errors, top } = sparkline(samples, nowMs, WIDTH, HEIGHT);
  const figure = (name: string, value: string, isBad = false) =>
    h('div', {}, [h('dt', {}, name), h('dd', { class: isBad ? 'bad' : '' }, value)]);
  return h(
    'section',
    { key: zone, class: `card zone-${index % 6} ${status.replace(' ', '-')}`, 'aria-labelledby': `zone-${index}-title` },
    [
      h('header', {}, [
        h('h3', { id: `zone-${index}-title` }, zone),
        h('span', { class: 'status', 'data-zone': zone }, [h('span', { 'aria-hidden': 'true' }, `${MARKS[status]} `), status]),
      ]),
      h('div', { class: 'scale', 'aria-hidden': 'true' }, [
        h('span', {}, `${rate(top)} requests/s`),
        h('span', {}, 'last minute'),
      ]),
      h(
        'svg',
        {
          class: 'sparkline',
          viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
          preserveAspectRatio: 'none',
          role: 'img',
          'aria-label': `Requests to ${zone} in the last minute, up to ${rate(top)} per second`,
        },
        [
          h('path', { class: 'area', d: area }),
          h('path', { class: 'line', d: line }),
          ...errors.map(({ x, height }) =>
            h('rect', { key: x, class: 'error', x: x - 1.5, y: HEIGHT - height, width: 3, height }),
          ),
        ],
      ),
      h('dl', { class: 'figures' }, [
        figure('requests/s', sample === null ? '–' : rate(sample.requestsPerSecond)),
        figure('errors/s', sample === null ? '–' : rate(sample.errorsPerSecond), (sample?.errorsPerSecond ?? 0) > 0),
        figure('p50', milliseconds(sample?.p50Ms ?? null)),
        figure('p99', milliseconds(sample?.p99Ms ?? null)),
      ]),
      state.cluster.readOnly ? null : faultButtons(zone, state.cluster.faults ? HARMS : [], actions, harm),
    ],
  );
}

/**
 * @param zone a zone or a region
 * @param injected the fault whose button is marked, because this console has injected it
 */
export function faultButtons(
  zone: string,
  harms: readonly Harm[],
  actions: ConsoleActions,
  injected: ConsoleZone['harm'] = null,
): JSX.Element {
  return h('div', { class: 'buttons', role: 'group', 'aria-label': `Actions on ${zone}` }, [
    ...harms.map(([action, name, title]) =>
      h(
        'button',
        {
          key: action,
          type: 'button',
          class: 'harm',
          title,
          'aria-current': action === injected,
          'aria-label': `${name} ${zone}`,
          onClick: () => actions.act(zone, action),
        },
        name,
      ),
    ),
    h(
      'button',
      {
        key: 'heal',
        type: 'button',
        class: 'heal',
        title: 'Start, resume and reconnect it',
        'aria-label': `Heal ${zone}`,
        onClick: () => actions.act(zone, 'heal'),
      },
      'Heal',
    ),
  ]);
}
