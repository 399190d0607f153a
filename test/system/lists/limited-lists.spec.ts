import supertest from 'supertest';
import { defineList, ListsModule } from '@triptych-queue/triptych/nest';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { HOSTS, startHost } from './list-hosts.js';

const value = z.object({ page: z.int().default(1), note: z.string().optional() });
const recent = defineList('recent', { kind: 'map', value, updatable: true, keepNewest: 2, expireAfterMs: 10_000 });

it.each(HOSTS)('on %s, upserts refresh their items, and an evicted or expired item does not return', async (kind) => {
  const { url, clock, close } = await startHost(kind, { imports: [ListsModule.forFeature(recent)] });
  onTestFinished(close);
  const http = supertest.agent(`${url}/v1/users/ann/recent`).auth('ann', { type: 'bearer' });
  const upsert = (item: string, fields: object) => http.patch(`/${item}`).send({ fields, upsert: true }).expect(200);
  const values = async () => (await http.get('')).body.items.map((entry: { value: object }) => entry.value);
  for (const note of 'abac') await upsert(note, { note });
  await http.delete('/c').expect(204);
  clock.advance(6_000);
  await upsert('a', { page: 2 });
  expect(await values()).toEqual([{ page: 2, note: 'a' }]);
  clock.advance(6_000);
  expect(await values()).toHaveLength(1);
  clock.advance(6_000);
  await upsert('a', { page: 3 });
  expect(await values()).toEqual([{ page: 3 }]);
});
