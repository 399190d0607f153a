import supertest from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { requireAccess } from '../../../apps/drill/src/target/rest-api.js';
import { CELLS, clientAt, testCells } from './convention-matrix.js';
import { CONVENTIONS, reshaping } from './conventions.js';
import { startHost } from './list-hosts.js';

// conventions.long-spec.ts tests each convention alone.
testCells(CELLS.filter(({ name }) => name === 'everything'));

async function start(...host: Parameters<typeof startHost>) {
  const { url, close } = await startHost(...host);
  onTestFinished(close);
  return { url, http: supertest.agent(url).set({ authorization: 'Bearer ann' }) };
}

it('the device client and the drill name the cause if an interceptor renames fields', async () => {
  const { url } = await start(
    'Express',
    reshaping((body) => JSON.parse(JSON.stringify(body).replace(/Id|Cursor/g, (word) => `_${word.toLowerCase()}`))),
  );
  const wishes = clientAt(url).list('wishes');
  const error = { name: 'ClientError', message: expect.stringContaining('interceptor') };
  await expect(wishes.add('a')).rejects.toMatchObject({ ...error, applied: 'unknown' });
  await expect(wishes.all()).rejects.toMatchObject(error);
  await expect(requireAccess({ gateways: [[url]], access: { token: 'service:drill' } })).rejects.toThrow('interceptor');
});

it('an envelope does not hide that a condition covers only the first page', async () => {
  const { http } = await start('Express', CONVENTIONS['an envelope']);
  const path = '/v1/users/ann/wishes';
  await http.post(path).send({ add: Array.from({ length: 51 }, (_, at) => ({ itemId: `${at}` })) });
  const { etag } = (await http.get(path)).headers;
  expect((await http.post(path).set('if-match', etag!).send({ clear: true })).body.code).toBe('REQUEST_INVALID');
});

it.each(['Express', 'Fastify'] as const)('on %s, the routes also remain under a default version', async (kind) => {
  const { http } = await start(kind, CONVENTIONS['URI versions']);
  for (const path of ['/v1/health/ready', '/v1/v1/users/ann/wishes']) expect((await http.get(path)).status).toBe(200);
});

it("an application's Swagger describes the routes as a gateway does", async () => {
  const own = (await (await start('Express', CONVENTIONS.Swagger)).http.get('/reference-json')).body;
  const { text } = await (await start('a gateway', { docs: {} })).http.get('/docs/json');
  /** Returns the operations on users, with references resolved. */
  function operationsIn({ paths, components }: any) {
    const resolved = (part: object): any =>
      JSON.parse(JSON.stringify(part), (key, value) => {
        if (key === 'security' || key === 'mapping') return undefined;
        return value?.$ref ? resolved(components[value.$ref.split('/')[2]][value.$ref.split('/')[3]]) : value;
      });
    return resolved(Object.fromEntries(Object.entries(paths).filter(([path]) => path.startsWith('/v1/users'))));
  }
  const described = operationsIn(own);
  expect(described['/v1/users/{userId}/notes/{itemId}'].put.requestBody).toBeDefined();
  expect(described).toEqual(operationsIn(JSON.parse(text.replaceAll('application/problem+json', 'application/json'))));
  expect(Object.keys(own.components.schemas).filter((name) => !name.startsWith('Triptych'))).toEqual([]);
  expect(text).not.toContain('schemas/Triptych');
});
