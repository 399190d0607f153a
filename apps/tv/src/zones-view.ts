/** Renders the lights of the zones, and which zones served the last write and the list. */
import { h, type JSX } from './preact.js';
import type { TvModel } from './tv-model.js';
import { isRunning } from './zone-lights.js';
import type { ZonesStatus } from './zones.js';

export function zonesView(
  model: TvModel,
  { lights, lastAnswer, listFrom, isOffline, canSwitch, links }: ZonesStatus,
): JSX.Element {
  const words = {
    well: '',
    unknown: 'not checked',
    silent: 'no response',
    failing: 'degraded',
    dead: 'down',
    starting: 'starting',
    cut: 'cut off',
  } as const;
  const nameOf = (zone: string): JSX.Element =>
    h('span', { class: `name zone-${lights.findIndex((light) => light.zone === zone) % 6}` }, zone);
  return h('section', { key: 'zones', class: 'zones', 'aria-label': 'Zones' }, [
    h(
      'div',
      { class: 'lights' },
      lights.map(({ zone, isRegion, state }, index) => {
        const name = [h('i', { 'aria-hidden': 'true' }), zone, words[state] === '' ? null : h('em', {}, words[state])];
        const classes = `light zone-${index % 6} ${state}${isRegion ? ' region' : ''}${model.area === 'zones' && model.zone === index ? ' on' : ''}`;
        if (!canSwitch) return h('span', { key: zone, class: classes }, name);
        const label = isRunning(state) ? `Take ${zone} down` : `Bring ${zone} back`;
        return h(
          'button',
          {
            key: zone,
            type: 'button',
            class: classes,
            title: label,
            'aria-label': `${zone} ${words[state]}: ${label}`,
            'data-zone': index,
          },
          name,
        );
      }),
    ),
    h(
      'p',
      { class: 'answers' },
      isOffline
        ? 'The last request failed in every zone. Retrying …'
        : [
            lastAnswer === null
              ? null
              : [`${lastAnswer.text} through `, nameOf(lastAnswer.zone), ` in ${Math.max(1, Math.round(lastAnswer.tookMs))} ms`],
            lastAnswer !== null && listFrom !== null ? ' · ' : null,
            listFrom === null ? null : ['my list from ', nameOf(listFrom)],
          ],
    ),
    ...links.map(({ name, watermark }) =>
      h(
        'p',
        { class: 'watermark' },
        watermark === null
          ? ['catching up with ', nameOf(name)]
          : ['everything from ', nameOf(name), ` up to ${watermark.ageS} s ago is here`],
      ),
    ),
  ]);
}
