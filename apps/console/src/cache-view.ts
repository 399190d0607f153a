/** The cache's zones with their nodes, and the reads of each application. */
import { h, type JSX } from './preact.js';
import type { ConsoleCache, ConsoleState } from '@app/contracts';
import { percent } from './quantities.js';

const RESULTS = {
  hit: 'Hit',
  fallback: 'Hit in another zone',
  stale: 'Stale hit',
  collapsed: 'Collapsed',
  miss: 'Miss',
  rejected: 'Rejected',
  unavailable: 'Unavailable',
};

export function cacheView({ cache }: ConsoleState): JSX.Element | null {
  if (!cache) return null;
  return h('section', { key: 'cache', class: 'panel cache', 'aria-labelledby': 'cache-title' }, [
    h('h2', { id: 'cache-title' }, 'Cache'),
    table('Cache zones', ['Zone', 'Mode', 'Recent hit rate', 'Nodes'], cache.zones.map(zoneLine)),
    table('Cache reads', ['Reads by application', ...Object.values(RESULTS)], cache.apps.map(appLine)),
  ]);
}

function table(label: string, columns: readonly string[], lines: JSX.Element[]): JSX.Element {
  const headings = columns.map((name) => h('th', { key: name, scope: 'col' }, name));
  return h(
    'div',
    { class: 'scroll', role: 'region', 'aria-label': label, tabIndex: 0 },
    h('table', {}, [h('thead', {}, h('tr', {}, headings)), h('tbody', {}, lines)]),
  );
}

function zoneLine({ zone, isWriteOnly, hitRate, nodes }: ConsoleCache['zones'][number]): JSX.Element {
  const items = nodes.map(({ address, downFor, failure }) =>
    downFor.length === 0
      ? h('li', { key: address }, `${address} up`)
      : h('li', { key: address, class: 'bad' }, `${address} circuit open at ${downFor.join(', ')}: ${failure}`),
  );
  return h('tr', { key: zone }, [
    h('th', { scope: 'row' }, zone),
    h('td', {}, isWriteOnly ? 'write-only' : 'read and write'),
    h('td', {}, hitRate === null ? '–' : percent(hitRate)),
    h('td', {}, h('ul', {}, items)),
  ]);
}

function appLine({ app, reads }: ConsoleCache['apps'][number]): JSX.Element {
  const counts = Object.keys(RESULTS).map((result) => h('td', { key: result }, (reads[result] ?? 0).toLocaleString('en')));
  return h('tr', { key: app }, [h('th', { scope: 'row' }, app), ...counts]);
}
