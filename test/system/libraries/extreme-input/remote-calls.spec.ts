/** Calls a team's own service with extreme arguments. All calls of a process share its connection, so a bad call must not break it. */
import * as fc from 'fast-check';
import { firstValueFrom, map, of, Subject } from 'rxjs';
import { extremeOf } from '@app/store/testing';
import { SeededRandom, systemRandom } from '@app/time';
import * as library from '../../../../libs/published/src/services.js';

const { systemClock: clock, read, write, stream } = library;
const declaration = library.defineService<any>('echo', { get: read({}), put: write({}), follow: stream({}) });
const contextNow = () =>
  ({
    deadlineMs: clock.monotonicMs() + 60_000,
    traceId: 't',
    priority: 'read',
    principal: { kind: 'service', name: 'a' },
  }) as const;

it('fails a call with extreme arguments alone, and keeps the connection', { timeout: 0 }, async () => {
  const identity = library.processIdentity({ clusterId: 'test', name: 'echo', role: 'services' });
  const ports = { identity, network: library.tcpNetwork(), clock };
  const server = new library.WireServer({ ...ports, report() {} });
  onTestFinished(() => server.close());
  const released = new Subject<void>();
  library.serveService(
    declaration,
    { get: (a: unknown) => of(a), put: (a: unknown) => of(a), follow: (a: unknown) => of(a, a) },
    server,
    clock,
  );
  server.handle('wait', () => released.pipe(map(() => 'released')));
  const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
  const client = new library.WireClient({ ...ports, address: { host: '127.0.0.1', port }, random: systemRandom });
  onTestFinished(() => client.close());
  const service = library.remoteService(declaration, client);
  const request = { text: 'a', count: 1, bytes: Uint8Array.of(1), list: [{ a: 'a' }] };

  const property = fc.property(fc.noBias(fc.nat()), async (seed) => {
    const random = new SeededRandom(seed);
    const waiting = firstValueFrom(client.call('wait', null, contextNow())).catch((error) => error);
    const [call, sample] = random.pick<[any, unknown[]]>([
      [random.pick(Object.values(service)), [request, contextNow()]],
      [client.call.bind(client), ['echo.get', request, contextNow()]],
    ]);
    const changed: string[] = [];
    const args = extremeOf(sample, 1 + random.below(2), random, (path) => changed.push(path)) as unknown[];
    await Promise.allSettled([Promise.resolve().then(() => firstValueFrom(call(...args)))]);
    expect(await firstValueFrom(service.get!('next', contextNow())), changed.join()).toBe('next');
    released.next();
    expect(await waiting, changed.join()).toBe('released');
  });
  await fc.assert(property, { numRuns: 300, endOnFailure: true });
});
