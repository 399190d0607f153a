import { expect, it } from 'vitest';
import { readSource, typescriptFiles } from '../source-tree.js';
import { errorTables } from './error-tables.js';
import { withTables } from './generated-tables.js';
import { monitoringTables } from './monitoring-tables.js';
import { drillReportTables, statusTables } from './report-tables.js';
import { dnsTables, drillScriptTables } from './schema-tables.js';
import { serviceTables } from './service-tables.js';

it.each([
  ['errors.md', errorTables],
  ['monitoring.md', monitoringTables],
  ['status.md', statusTables],
  ['drill-reports.md', drillReportTables],
  ['drill-scripts.md', drillScriptTables],
  ['dns-file.md', dnsTables],
  ['services.md', serviceTables],
])('the tables of %s are up to date (npm run docs)', async (name, tables) => {
  const page = `docs/reference/${name}`;
  await expect(withTables(readSource(page).text, tables())).toMatchFileSnapshot(`../../../${page}`);
});

it('a page that has lost its markers is rejected', () => {
  expect(() => withTables('# Errors', { errors: '' })).toThrow('needs markers for [errors]');
});

it('the reference has every metric that a process serves', () => {
  const served = typescriptFiles('apps', 'libs')
    .filter(({ path }) => !/spec\.ts$|^apps\/drill\//.test(path))
    .flatMap(({ text }) => text.match(/(?<=')triptych_\w+(?=')/g) ?? []);
  const listed = monitoringTables().metrics!.match(/(?<=^\| `)triptych_\w+/gm);
  expect(new Set(listed)).toEqual(new Set(served));
});

it.each([
  '`triptych_answers_total` | counter | `level`, `replicas`, `fallback` |',
  '`triptych_circuit_state` | gauge | `dependency`, `peer`, `state` |',
  '`triptych_http_internal_errors_total` | counter |  |',
  '`triptych_event_streams_refused_total` | counter |  |',
])('the labels are found: %s', (cells) => expect(monitoringTables().metrics).toContain(cells));
