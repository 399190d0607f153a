import { expect, it } from 'vitest';
import type { ProcessRecord } from '@app/cluster-admin';
import { plainOutput } from '@app/terminal';
import { NodeHttp } from '../load/node-http.js';
import { fakeGateway } from '../testing/fake-gateway.js';
import { entranceAt, entranceOf } from './entrance.js';
import { catalogOf, descriptionOf, requireAccess } from './rest-api.js';
import { servingProcesses } from './serving-processes.js';
import { outagesOf } from './zone-recovery.js';

const gatewayIn = (zone: string, host = `${zone}.example`) =>
  ({ name: host, role: 'gateway', zone, host, port: 3000 }) as ProcessRecord;

/** Serves requests from the zones in turn. */
function servedBy(zones: readonly string[]): Promise<string> {
  let turn = 0;
  return fakeGateway(() => ({ headers: { 'served-by': `zone=${zones[turn++ % zones.length]}; gateway=g` } }));
}

it("groups a deployment's gateways by zone", () => {
  expect(entranceOf([gatewayIn('a'), gatewayIn('b'), gatewayIn('a', '::1')])).toEqual({
    zones: ['a', 'b'],
    gateways: [['http://a.example:3000', 'http://[::1]:3000'], ['http://b.example:3000']],
    isBalanced: false,
  });
  expect(() => entranceOf([])).toThrow('pass the URLs with --target');
});

it('reads the zone of each URL from its responses, whatever their order', async () => {
  const urls = await Promise.all([servedBy(['west']), servedBy(['east']), servedBy(['west']), fakeGateway(() => ({}))]);
  expect(await entranceAt(urls, {}, [])).toEqual({
    zones: ['west', 'east', 'zone-d'],
    gateways: [[urls[0], urls[2]], [urls[1]], [urls[3]]],
    isBalanced: false,
  });
});

it('loads all gateways of a zone', async () => {
  const http = new NodeHttp([await Promise.all(['1', '2'].map((body) => fakeGateway(() => ({ body }))))]);
  const responses = await Promise.all([0, 0, 0].map((zone) => http.request(zone, { method: 'GET', path: '/', headers: {} })));
  http.close();
  expect(responses.map(({ body }) => body)).toEqual(['1', '2', '1']);
});

it('recognizes a load balancer by its responses, or by the cluster if it always chooses one zone', async () => {
  const [rotating, sticky] = await Promise.all([servedBy(['b', 'a', 'c']), servedBy(['a'])]);
  expect(await entranceAt([rotating], {}, [])).toMatchObject({ zones: ['a', 'b', 'c'], isBalanced: true });
  expect(await entranceAt([sticky], {}, [gatewayIn('a'), gatewayIn('b')])).toMatchObject({ zones: ['a', 'b'], isBalanced: true });
  expect(await entranceAt([sticky], {}, [])).toMatchObject({ zones: ['a'], isBalanced: false });
});

it('considers a zone recovered only once the load balancer uses it again', async () => {
  const zones = ['a', 'b'];
  const entrance = await entranceAt([await servedBy(zones)], {}, []);
  const tested = { ...entrance, access: {}, cluster: null, processes: [] };
  zones.pop();
  expect(await outagesOf(tested, 'b')).toMatchObject([{ detail: 'the load balancer sends no request to b' }]);
  zones.push('b');
  expect(await outagesOf(tested, 'b')).toEqual([]);
});

it('does not wait for a load balancer to use a zone that it never used', async () => {
  const entrance = await entranceAt([await servedBy(['a'])], {}, [gatewayIn('a'), gatewayIn('b')]);
  expect(await outagesOf({ ...entrance, access: {}, cluster: null, processes: [] }, 'b')).toEqual([]);
});

it('loads the gateways and existing applications that serve the list', async () => {
  const start = async (name: string, lists: RegExp, isEmbedded?: true): Promise<ProcessRecord> => {
    const { port } = new URL(await fakeGateway(({ url }) => ({ status: lists.test(url!) ? 200 : 404 })));
    return { ...gatewayIn('a', '127.0.0.1'), name, port: Number(port), ...(isEmbedded && { isEmbedded }) };
  };
  const processes = await Promise.all([
    start('shop', /cart|wishes/, true),
    start('gateway', /wishes/),
    start('mail', /^$/, true),
  ]);
  const lines: string[] = [];
  const output = plainOutput((line) => void lines.push(line));
  const loaded = async (list?: string) => (await servingProcesses(processes, list, {}, output)).map(({ name }) => name).join();
  expect([await loaded('wishes'), lines]).toEqual([
    'gateway,shop',
    ['the load omits mail, which does not serve the list wishes'],
  ]);
  expect([await loaded('cart'), await loaded('misspelt'), await loaded()]).toEqual(['shop', 'gateway', 'gateway']);
});

it.each([
  [404, true],
  [401, true],
  [503, false],
])('a zone whose health route responds with %i has recovered: %s', async (status, isBack) => {
  const entrance = await entranceAt(
    [await fakeGateway(() => ({ status, headers: { 'served-by': 'zone=a; gateway=g' } }))],
    {},
    [],
  );
  expect(await outagesOf({ ...entrance, access: {}, cluster: null, processes: [] }, 'a')).toHaveLength(isBack ? 0 : 1);
});

it('says why a URL cannot be used', async () => {
  const page = await fakeGateway(() => ({ body: '<html>' }));
  await expect(entranceAt([page.replace('http', 'https')], {}, [])).rejects.toThrow('it does not serve HTTPS');
  await expect(requireAccess({ gateways: [[page]], access: {} })).rejects.toThrow('is it the URL of a gateway?');
  const locked = await fakeGateway(() => ({ status: 401 }));
  await expect(requireAccess({ gateways: [[locked]], access: { token: 'x' } })).rejects.toThrow('rejected the token');
});

it('works behind a proxy that hides the API description, and skips films that have the ids of made-up films', async () => {
  const items = [{ id: 'heat-1995' }, { id: 'kept-0' }];
  const url = await fakeGateway(({ url }) =>
    url!.startsWith('/v1/films') ? { body: { items } } : { status: 403, body: '<html>' },
  );
  const api = { gateways: [[url]], access: {} };
  expect([await descriptionOf(api), await catalogOf(api)]).toEqual([null, ['heat-1995']]);
});

it("loads the replicas of only one application, because they do not accept another's tokens", async () => {
  const start = async (replicaOf: string, status: number): Promise<ProcessRecord> => {
    const { port } = new URL(await fakeGateway(() => ({ status })));
    return { ...gatewayIn('a', '127.0.0.1'), port: Number(port), replicaOf };
  };
  const all = await Promise.all([start('denied', 403), start('shop', 200), start('other', 200), start('shop', 200)]);
  const output = plainOutput(() => {});
  expect(await servingProcesses(all, 'wishes', {}, output)).toEqual([all[1], all[3]]);
  expect(await servingProcesses(all, undefined, {}, output)).toEqual([]);
});
