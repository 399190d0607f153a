/** A list that an endpoint file declares with its own copy of the library, on real processes whose tables are not active yet. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { EventListener } from '../../../apps/gateway/src/testing/event-listener.js';
import { bundleLibraries } from '../../../scripts/library-bundle.mjs';
import { inOwnSession } from '../../support/child-processes.js';
import { eventually, localCluster } from '../../support/local-cluster.js';
import { strictRequest } from '../../support/strict-requests.js';

const FILE = `
  import { z } from 'zod';
  import { defineList } from './gateway.cjs';
  export const hidden = defineList('hidden', { kind: 'set', value: z.object({ reason: z.string().default('none') }) });
  export const notes = defineList('notes', { kind: 'map', value: z.string() });`;
const USER = `/v1/users/${'u'.repeat(128)}`;

it('declared lists are served from the first request, can be drilled, and survive the loss of a zone', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-lists-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  symlinkSync(path.resolve('node_modules'), path.join(directory, 'node_modules'));
  for (const chunk of await bundleLibraries())
    if (chunk.type === 'chunk') writeFileSync(path.join(directory, chunk.fileName), chunk.code);
  const file = path.join(directory, 'lists.ts');
  writeFileSync(file, FILE);
  const cluster = await localCluster({ environment: { ...process.env, TRIPTYCH_ENDPOINTS: file } });
  onTestFinished(() => cluster.end());

  await cluster.at('a').put(`${USER}/hidden/alien`).send({ value: {} }).expect(200);
  await cluster
    .at('a')
    .put(`${USER}/hidden/brazil`)
    .send({ value: { reason: 7 } })
    .expect(400);

  const script = path.join(directory, 'script.json');
  const steps = [{ atS: 2, forS: 1, fault: { kind: 'load', factor: 1 } }];
  writeFileSync(script, JSON.stringify({ name: 'notes', warmUpS: 1, durationS: 5, steps }));
  const load = '--list notes --rate 60 --users 10 --list-size 3 --mix list=50,add=30,remove=20'.split(' ');
  const drill = [
    'dist/apps/cli/main.js',
    'drill',
    '--data',
    cluster.dataDirectory,
    '--script',
    script,
    '--report',
    directory,
    ...load,
  ];
  const { stdout, stderr } = await new Promise<Record<string, string>>((resolve) =>
    execFile(...inOwnSession(process.execPath, drill), (_, stdout, stderr) => resolve({ stdout, stderr })),
  );
  const output = stdout! + stderr!;
  expect(output, output.slice(-600)).toMatch(/guarantees: kept: .* \(checked \d+ reads and \d+ writes of notes\)/);
  expect((JSON.parse(readFileSync(path.join(directory, 'notes.json'), 'utf8')) as DrillReport).notes).toEqual([]);

  const listener = new EventListener(`${cluster.gateway('b')}${USER}/hidden/events`);
  onTestFinished(() => listener.disconnect());
  await eventually(() => listener.events.length === 1, 60_000, 'the list arrives');

  await cluster.kill('zone-a');
  await strictRequest(() => cluster.at('c').put(`${USER}/notes/alien`).send({ value: 'good' }));
  expect((await strictRequest(() => cluster.at('b').get(`${USER}/notes/alien`))).body.value).toBe('good');
  await strictRequest(() => cluster.at('c').delete(`${USER}/hidden/alien`), 204);
  await eventually(() => listener.events.length === 2, 60_000, 'the removal arrives');
  expect(listener.events).toMatchObject([
    { event: 'list', data: { items: [{ itemId: 'alien', value: { reason: 'none' } }] } },
    { event: 'removed', data: { itemId: 'alien' } },
  ]);
  const { schemas } = (await cluster.at('b').get('/docs/json').expect(200)).body.components;
  expect(schemas.HiddenEntry.properties.value.properties).toHaveProperty('reason');
});
