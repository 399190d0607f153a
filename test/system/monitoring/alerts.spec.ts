/** Checks that everything the shipped alerts and dashboard refer to exists. */
import { describe, expect, it } from 'vitest';
import { anchorOf } from '../../repository/doc-links.js';
import { readSource, typescriptFiles } from '../../repository/source-tree.js';
import { shippedQueries } from './shipped-queries.js';

const ALERTS = 'monitoring/alerts.yml';
const PAGES = ['docs/operate/monitoring.md', 'docs/reference/monitoring.md'].map(readSource);

describe('the alerts', () => {
  it('lead to what to do', () => {
    const headings = PAGES.flatMap(({ path, text }) =>
      [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => `${path}#${anchorOf(heading!)}`),
    );
    const runbooks = [...readSource(ALERTS).text.matchAll(/runbook: (.*)/g)].map(([, link]) => link!);
    expect(runbooks.length).toBeGreaterThan(5);
    expect(runbooks.filter((link) => !headings.includes(link))).toEqual([]);
  });
});

it('metrics that alerts, dashboard and manual name are served', () => {
  const sources = typescriptFiles('apps', 'libs')
    .filter((file) => /(-metrics|\/backup-report)\.ts$/.test(file.path))
    .map(({ text }) => text)
    .join('\n');
  const served = new Set([...sources.matchAll(/'((?:triptych|process)_\w+)'/g)].map(([, name]) => name!));
  const texts = [readSource(ALERTS).text, ...PAGES.map(({ text }) => text), ...shippedQueries().map(({ query }) => query)];
  const named = new Set(
    texts.flatMap((text) =>
      [...text.matchAll(/\b(?:triptych|process)_\w+/g)].map(([name]) => name.replace(/_(bucket|sum|count)$/, '')),
    ),
  );
  expect(named.size).toBeGreaterThan(20);
  expect([...named].filter((name) => !served.has(name))).toEqual([]);
});
