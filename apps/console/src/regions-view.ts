/** A card for each region: its status, how far it has caught up with each linked region, and the fault buttons. */
import { h, type JSX } from './preact.js';
import type { ConsoleRegion, ConsoleRegionLink, ConsoleState } from '@app/contracts';
import type { ConsoleActions } from './console-actions.js';
import { milliseconds, timeOfDay } from './quantities.js';
import { faultButtons, type Harm } from './zone-card.js';
import { MARKS } from './zone-status.js';

const HARMS: readonly Harm[] = [
  ['kill', 'Kill', 'Send SIGKILL to all its processes'],
  ['pause', 'Pause', 'Send SIGSTOP to all its processes'],
  ['cut', 'Cut', 'Block all traffic between this region and the others'],
];
/** The age at which the alert for the watermark fires. */
const OLD_WATERMARK_S = 300;

export function regionsView({ regions = [], cluster }: ConsoleState, actions: ConsoleActions): JSX.Element | null {
  if (regions.length === 0) return null;
  return h('section', { key: 'regions', class: 'regions', 'aria-labelledby': 'regions-title' }, [
    h('h2', { id: 'regions-title' }, 'Regions'),
    h(
      'div',
      { class: 'cards' },
      regions.map((region) => regionCard(region, regions, cluster.faults ? HARMS : [], actions)),
    ),
  ]);
}

function regionCard(
  region: ConsoleRegion,
  all: readonly ConsoleRegion[],
  harms: readonly Harm[],
  actions: ConsoleActions,
): JSX.Element {
  const { name, isOwn, state, isJoining, pages, links } = region;
  const status = isJoining ? 'starting' : state;
  // A card with buttons keeps its height while its region does not respond, so that no button moves.
  const linked = (pages === null ? links : all.filter((other) => other !== region)).map((other) => other.name);
  const page = (text: string, href: string | null = null) => href && h('a', { href, 'aria-label': `${text} of ${name}` }, text);
  return h('section', { key: name, class: `card region ${isOwn ? 'own ' : ''}${status.replace(' ', '-')}`, 'aria-label': name }, [
    h('header', {}, [
      h('h3', {}, [
        name,
        isOwn ? h('span', { class: 'quiet' }, ' shown below') : page('Console', pages?.console),
        page('TV', pages?.tv),
      ]),
      h('span', { class: 'status', 'data-region': name }, [
        h('span', { 'aria-hidden': 'true' }, `${MARKS[status]} `),
        isJoining ? 'joining' : status,
      ]),
    ]),
    ...linked.map((other) =>
      linkView(
        other,
        links.find((link) => link.name === other),
      ),
    ),
    pages === null ? null : faultButtons(name, harms, actions),
  ]);
}

function linkView(name: string, link: ConsoleRegionLink | undefined): JSX.Element {
  const { isReachable, watermark = null, shippingDelayMs = null } = link ?? {};
  const figure = (term: string, value: string, isBad = false) =>
    h('div', {}, [h('dt', {}, term), h('dd', { class: isBad ? 'bad' : '' }, value)]);
  return h('dl', { key: name, class: 'figures' }, [
    figure(
      `has all writes of ${name} before`,
      watermark === null ? (link ? 'no watermark yet' : '–') : `${timeOfDay(watermark.atMs)}, ${watermark.ageS} s ago`,
      watermark !== null && watermark.ageS >= OLD_WATERMARK_S,
    ),
    figure('shipping delay', milliseconds(shippingDelayMs)),
    figure('link', isReachable ? 'up' : link ? 'down' : '–', isReachable === false),
  ]);
}
