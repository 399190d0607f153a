/** A list that an endpoint file declares with its own copy of the library, on real processes whose tables are not active yet. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EventListener } from '../../apps/gateway/src/testing/event-listener.js';
import { bundleLibraries } from '../../scripts/library-bundle.mjs';
import { eventually, localCluster } from '../support/local-cluster.js';

const FILE = `
  import { z } from 'zod';
  import { defineList } from './gateway.cjs';
  export const hidden = defineList('hidden', { kind: 'set', value: z.object({ reason: z.string().default('none') }) });
  export const notes = defineList('notes', { kind: 'map', value: z.string() });`;
const USER = `/v1/users/${'u'.repeat(128)}`;

it('declared lists are served from the first request, and survive the loss of a zone', async () => {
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
  const listener = new EventListener(`${cluster.gateway('b')}${USER}/hidden/events`);
  onTestFinished(() => listener.disconnect());
  await eventually(() => listener.events.length === 1, 10_000, 'the list arrives');

  await cluster.kill('zone-a');
  await cluster.at('c').put(`${USER}/notes/alien`).send({ value: 'good' }).expect(200);
  expect((await cluster.at('b').get(`${USER}/notes/alien`).expect(200)).body.value).toBe('good');
  await cluster.at('c').delete(`${USER}/hidden/alien`).expect(204);
  await eventually(() => listener.events.length === 2, 10_000, 'the removal arrives');
  expect(listener.events).toMatchObject([
    { event: 'list', data: { items: [{ itemId: 'alien', value: { reason: 'none' } }] } },
    { event: 'removed', data: { itemId: 'alien' } },
  ]);
  const { schemas } = (await cluster.at('b').get('/docs/json').expect(200)).body.components;
  expect(schemas.HiddenEntry.properties.value.properties).toHaveProperty('reason');
});
