/** Calls existing HTTP services and Nest microservices with extreme requests, while another call waits on the same transport. */
import type { AddressInfo, Server } from 'node:net';
import { ClientTCP, ServerTCP } from '@nestjs/microservices';
import * as fc from 'fast-check';
import { firstValueFrom, type Observable, of, ReplaySubject } from 'rxjs';
import { extremeOf } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import {
  defineService,
  overClientProxy,
  overHttp,
  read,
  type Transport,
  write,
} from '../../../../libs/published/src/services.js';
import { loopbackHttp } from '../../../../libs/services/src/testing/loopback-http.js';
import { contextFor, gatewayEnvironment } from '../../../../libs/services/src/testing/transport-environment.js';

const declaration = defineService<any>('other', { get: read({ http: 'GET /items/{text}' }), put: write({}), wait: write({}) });

const TRANSPORTS: Record<string, (replyTo: (method: string) => Observable<string>) => Promise<Transport>> = {
  async overHttp(replyTo) {
    const { url, close } = await loopbackHttp((request, response) =>
      replyTo(request.url!.slice(1)).subscribe((reply) => response.end(JSON.stringify(reply))),
    );
    onTestFinished(close);
    return overHttp(url);
  },
  async overClientProxy(replyTo) {
    const server = new ServerTCP({ host: '127.0.0.1', port: 0 });
    for (const method of Object.keys(declaration.methods))
      server.addHandler(`other.${method}`, () => firstValueFrom(replyTo(method)));
    await new Promise((resolve) => server.listen(resolve));
    const proxy = new ClientTCP({ host: '127.0.0.1', port: (server.unwrap<Server>().address() as AddressInfo).port });
    onTestFinished(() => (proxy.close(), server.close()));
    return overClientProxy(proxy);
  },
};

it.each(Object.keys(TRANSPORTS))('%s fails a call with extreme arguments alone', { timeout: 0 }, async (name) => {
  let released: ReplaySubject<string>;
  const transport = await TRANSPORTS[name]!((method) => (method === 'wait' ? released : of('done')));
  const connection = transport.connect<any>(declaration, gatewayEnvironment());
  onTestFinished(() => connection.close());
  const { get, put, wait } = connection.service;
  const request = { text: 'a', count: 1, list: ['a'] };
  const context = () => contextFor(60_000);

  const property = fc.property(fc.noBias(fc.nat()), async (seed) => {
    const random = new SeededRandom(seed);
    released = new ReplaySubject();
    const waiting = firstValueFrom(wait({}, context())).catch((error) => error);
    const changed: string[] = [];
    const args = extremeOf([request, context()], 1 + random.below(2), random, (path) => changed.push(path)) as unknown[];
    await Promise.allSettled([Promise.resolve().then(() => firstValueFrom(random.pick([get, put])(...args)))]);
    expect(await firstValueFrom(put(request, context())), changed.join()).toBe('done');
    released.next('released');
    expect(await waiting, changed.join()).toBe('released');
  });
  await fc.assert(property, { numRuns: 30, endOnFailure: true });
});
