/** A service in another process, over real sockets. */
import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { CallContext } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient } from '@app/wire';
import { identityOf } from '../../../wire/src/testing/sim-wire.js';
import { filmsDeclaration, type FilmsService } from '@app/films/services';
import { remoteService } from './remote-service.js';

const PROGRAM = fileURLToPath(new URL('../testing/service-child.ts', import.meta.url));
const HOOKS = fileURLToPath(new URL('../../../wire/src/testing/typescript-hooks.mjs', import.meta.url));
const soon = { timeout: 30_000, interval: 5 };
const context = (timeoutMs = 10_000): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + timeoutMs,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 'test' },
});

let child: ChildProcess;
let client: WireClient;
let films: FilmsService;
const reported: { port?: number; waiting?: number } = {};
beforeAll(async () => {
  child = fork(PROGRAM, [], { execArgv: ['--import', HOOKS] });
  child.on('message', (message) => Object.assign(reported, message));
  await vi.waitUntil(() => reported.port !== undefined, soon);
  const address = { host: '127.0.0.1', port: reported.port! };
  client = new WireClient({
    address,
    peer: 'films-a1',
    identity: identityOf('gateway-a', 'gateway'),
    network: tcpNetwork(),
    clock: systemClock,
    random: systemRandom,
  });
  films = remoteService(filmsDeclaration, client);
});
afterAll(() => {
  client.close();
  child.kill('SIGKILL');
});

describe('a service in another process', () => {
  it('returns its replies and its own errors', async () => {
    expect(await firstValueFrom(films.lookup({ films: ['a', 'b'] }, context()))).toMatchObject({
      found: [null, null],
      achieved: { level: 'ONE' },
    });
    await expect(firstValueFrom(films.topRated({ limit: 1 }, context()))).rejects.toMatchObject({
      code: 'STORE_QUORUM_UNAVAILABLE',
      details: { needed: 2, alive: 1 },
    });
  });

  it('cancels calls whose caller has left', async () => {
    const callers = Array.from({ length: 3 }, () => films.page({ limit: 1 }, context()).subscribe());
    await vi.waitUntil(() => reported.waiting === 3, soon);
    for (const caller of callers) caller.unsubscribe();
    await vi.waitUntil(() => reported.waiting === 0, soon);
    expect(client.callsInFlight).toBe(0);
  });

  it('that dies fails its open calls immediately, and later ones before sending', async () => {
    const codes: string[] = [];
    films.page({ limit: 1 }, context()).subscribe({ error: ({ code }) => codes.push(code) });
    await vi.waitUntil(() => reported.waiting === 1, soon);
    child.kill('SIGKILL');
    await vi.waitUntil(() => codes.length === 1, soon);
    expect(codes).toEqual(['WIRE_CONNECTION_LOST']);
    await expect(firstValueFrom(films.lookup({ films: ['a'] }, context()))).rejects.toMatchObject({
      code: 'WIRE_UNREACHABLE',
      applied: 'no',
    });
  });
});
