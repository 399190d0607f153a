import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { expect, it, onTestFinished } from 'vitest';
import { lacksNode20, NODE_20 } from '../../../support/node-20.js';
import { reportOf, SCENARIOS } from './scenarios.js';

const expected = Object.fromEntries(Object.entries(SCENARIOS).map(([name, [places]]) => [name, { places, faults: [] }]));

it.each(Object.keys(SCENARIOS))("code runs in its caller's async context: %s", async (scenario) => {
  expect(await reportOf(scenario)).toEqual(expected[scenario]);
});

it.skipIf(lacksNode20())('the same holds on Node 20', async () => {
  // The bundle loads its packages from this node_modules.
  const directory = mkdtempSync(path.join(import.meta.dirname, '../../../../node_modules/.async-context-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'reports.mjs');
  await build({
    input: path.join(import.meta.dirname, 'print-reports.ts'),
    platform: 'node',
    external: /^(?!@app\/|@oxc-project\/)[@a-z]/,
    transform: {
      target: 'node20',
      inject: { 'Map.groupBy': [path.join(import.meta.dirname, '../../../../libs/published/src/group-by.ts'), 'groupBy'] },
    },
    output: { file, codeSplitting: false },
  });
  const { stdout } = await promisify(execFile)(NODE_20, [file]);
  expect(JSON.parse(stdout)).toEqual(expected);
});
