import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { connectionLimits, connectionLimitError, limitConnections } from './connection-limit.js';

it.each([
  [1_024, { served: 384, rejected: 128 }],
  [65_536, { served: 55_296, rejected: 2_048 }],
])('%d descriptors allow %j', (count, limits) => expect(connectionLimits(count, 4 * 2 ** 30)).toEqual(limits));

it.each([
  [128, 1_024],
  [512, 5_461],
  [2_048, 38_229],
])('%d MiB allow %d connections', (mebibytes, served) =>
  expect(connectionLimits(Infinity, mebibytes * 2 ** 20).served).toBe(served),
);

it('an excess connection gets a 503 and runs no request, until another connection has closed', async () => {
  const handled: string[] = [];
  const server = createServer(({ url }, response) => response.end(String(handled.push(url!))));
  limitConnections(server, { served: 1, rejected: 5 });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const holder = connect(port, '127.0.0.1');
  const [held] = await once(server, 'connection');

  const refused = await fetch(`http://127.0.0.1:${port}/refused`, { method: 'PUT' });
  expect([refused.status, await refused.json()]).toMatchObject([503, { code: 'GATEWAY_OVERLOADED', why: 'connections' }]);
  expect(connectionLimitError(server)?.code).toBe('GATEWAY_OVERLOADED');
  holder.destroy();
  await once(held, 'close');
  expect(connectionLimitError(server)).toBeNull();
  expect((await fetch(`http://127.0.0.1:${port}/served`)).status).toBe(200);
  expect(handled).toEqual(['/served']);
});
