/** The alerts and the dashboard that are shipped: whether they are sound, and whether what they name exists. */
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { anchorOf } from '../repository/doc-links.js';
import { readSource, ROOT, typescriptFiles } from '../repository/source-tree.js';
import { lacks } from '../support/capability.js';
import { NO_PROMETHEUS, promtool } from '../support/prometheus.js';
import { shippedQueries } from './shipped-queries.js';

const ALERTS = 'monitoring/alerts.yml';
const PAGE = 'docs/operate/monitoring.md';

describe('the alerts', () => {
  it.skipIf(lacks('prometheus', NO_PROMETHEUS))('are valid, and raised when they should be', () => {
    const checked = promtool(['check', 'rules', path.join(ROOT, ALERTS)]);
    expect(checked.ok, checked.said).toBe(true);
    const tested = promtool(['test', 'rules', path.join(ROOT, 'test/monitoring/alerts.test.yml')]);
    expect(tested.ok, tested.said).toBe(true);
  });

  it('lead to what to do', () => {
    const headings = [...readSource(PAGE).text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => `${PAGE}#${anchorOf(heading!)}`);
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
  const texts = [readSource(ALERTS).text, readSource(PAGE).text, ...shippedQueries().map(({ query }) => query)];
  const named = new Set(
    texts.flatMap((text) =>
      [...text.matchAll(/\b(?:triptych|process)_\w+/g)].map(([name]) => name.replace(/_(bucket|sum|count)$/, '')),
    ),
  );
  expect(named.size).toBeGreaterThan(20);
  expect([...named].filter((name) => !served.has(name))).toEqual([]);
});
