import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { metricsOf, pushFigures } from './push-figures.js';
import { madeUpReport } from './testing/made-up-run.js';

const received: { method: string | undefined; url: string | undefined; body: string; authorization?: string | undefined }[] = [];
const server = createServer((request, response) => {
  void text(request).then((body) => {
    received.push({ method: request.method, url: request.url, body, authorization: request.headers.authorization });
    response.writeHead(request.url!.startsWith('/full') ? 507 : 200).end('no room');
  });
});
beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => void server.close());
const gateway = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

it('sends every measured figure in base units, under the name of the drill', async () => {
  const report = madeUpReport();
  await pushFigures(`${gateway()}/`, report);
  expect(received).toEqual([
    {
      method: 'PUT',
      url: `/metrics/job/triptych_drill/drill@base64/${Buffer.from('zone-kill').toString('base64url')}`,
      body: metricsOf(report),
    },
  ]);
  expect(metricsOf(report)).toMatch(
    /^# TYPE triptych_drill_device_slowest_seconds gauge\ntriptych_drill_device_slowest_seconds 0\.004$/m,
  );
  expect(metricsOf(report)).toMatch(/^triptych_drill_promises_kept 1$/m);
  expect(metricsOf(report)).not.toMatch(/cut_off|NaN|null/);
});

it('says what the Pushgateway answered', async () => {
  await expect(pushFigures(`${gateway()}/full`, madeUpReport())).rejects.toThrow(/responded with status 507: no room/);
});

it('sends the credentials of the URL in a header, and keeps them out of its errors', async () => {
  const url = `${gateway().replace('//', '//ann:se%40cret@')}/full?key=secret`;
  await expect(pushFigures(url, madeUpReport())).rejects.toThrow(`${gateway()}/full responded with status 507`);
  expect(received.at(-1)).toMatchObject({
    url: expect.stringMatching(/^\/full\/metrics\/.*\?key=secret$/),
    authorization: `Basic ${btoa('ann:se@cret')}`,
  });
});
