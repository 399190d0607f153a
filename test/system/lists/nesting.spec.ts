import { AS_SERVICE, clientOf, defineList, ListsModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom } from 'rxjs';
import supertest from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { HOSTS, startHost } from './list-hosts.js';

class Trees extends clientOf(defineList('trees', { kind: 'map', value: z.object({ t: z.json() }), updatable: true })) {}

const LIST = '/v1/users/ann/trees';
const nested = (depth: number): string => `{"t":${'['.repeat(depth)}${']'.repeat(depth)}}`;
const TOO_DEEP = expect.stringMatching(/more than 520 levels/);

it.each(HOSTS)('%s rejects deeply nested JSON with the limit, and stores the deepest value that fits', async (kind) => {
  const host = await startHost(kind, { imports: [ListsModule.forFeature(Trees)] });
  onTestFinished(host.close);
  const http = supertest.agent(host.url).set({ authorization: 'Bearer ann' }).type('json');
  const writes = (value: string) => [
    http.put(`${LIST}/oak`).send(`{"value":${value}}`),
    http.post(LIST).send(`{"add":[{"itemId":"elm","value":${value}}]}`),
    http.patch(`${LIST}/oak`).send(`{"fields":${value}}`),
  ];

  for (const write of writes(nested(509))) expect(await write).toMatchObject({ status: 200 });
  for (const write of writes(nested(4_000)))
    expect((await write).body).toMatchObject({ status: 400, code: 'REQUEST_INVALID', detail: TOO_DEEP });
  expect(JSON.stringify((await http.get(`${LIST}/elm`)).body.value)).toBe(nested(509));

  const [trees, item, value] = [host.app.get(Trees), { user: 'ann', item: 'oak' }, JSON.parse(nested(4_000))];
  for (const call$ of [trees.set({ ...item, value }, AS_SERVICE), trees.update({ ...item, fields: value }, AS_SERVICE)])
    await expect(firstValueFrom(call$)).rejects.toMatchObject({ code: 'REQUEST_INVALID', message: TOO_DEEP });
});
