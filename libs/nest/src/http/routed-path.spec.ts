import { get } from 'node:http';
import { expect, it } from 'vitest';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { routedPath } from './routed-path.js';

const LIST = '/v1/users/ann/favorites';

it('is the path by which the router finds a route', async () => {
  const gateway = await testGateway();
  const { port } = new URL(await gateway.listen());
  const statusOf = (path: string): Promise<number> =>
    new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', port, path }, (answer) => resolve(answer.resume().statusCode!)).on('error', reject);
    });
  const written = [
    LIST,
    `${LIST}?limit=1`,
    `${LIST}#top`,
    '/%761/users/ann/favorites',
    '/v1/users/ann/f%61vorites?cursor=',
    `http://tv.example${LIST}`,
    `HTTPS://tv.example:443${LIST}?limit=1`,
    '/%2576%31/users/ann/favorites',
    '/v1%2Fusers/ann/favorites',
    `/${LIST}`,
    `ftp://tv.example${LIST}`,
    `http://tv.example?x${LIST}`,
    `/x?${LIST}`,
    `*${LIST}`,
    'http://tv.example',
  ];
  for (const url of written) expect([url, (await statusOf(url)) === 200]).toEqual([url, routedPath(url) === LIST]);
  expect(written.filter((url) => routedPath(url) === LIST)).toHaveLength(7);
  await gateway.close();
});

it('is as written if it cannot be decoded', () => {
  expect(routedPath('/v1/%zz?x')).toBe('/v1/%zz');
});
