import { loadAll } from 'js-yaml';
import { expect, it } from 'vitest';
import { readSource } from '../../repository/source-tree.js';
import { shippedQueries } from './shipped-queries.js';

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[];
}

/** The label matchers of each use of the request counter, in a fixed order. */
const selectorsIn = (query: string): string[][] =>
  [...query.matchAll(/triptych_http_requests_total\{(.*?)\}/g)].map(([, matchers]) => matchers!.split(/,\s*/).toSorted());

it('the share of successful requests counts the same requests as the alert, including those rejected before routing', () => {
  const [{ groups }] = loadAll(readSource('monitoring/alerts.yml').text) as [Rules];
  const alert = groups.flatMap(({ rules }) => rules).find(({ expr }) => expr.includes('status=~"5.."'))!;
  const { query } = shippedQueries().find(({ panel }) => panel === 'Success rate')!;
  const selectors = selectorsIn(query);
  expect(selectors).toHaveLength(2);
  expect(selectors).toEqual(selectorsIn(alert.expr));
  for (const matchers of selectors) expect('').toMatch(new RegExp(`^(?:${/route=~"(.*?)"/.exec(matchers.join())![1]})$`));
});
