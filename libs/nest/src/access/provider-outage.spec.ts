/** Restarts access control while the identity provider is down. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SimClock } from '@app/time';
import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { IdentityProvider, RULES } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { startAccessControl } from './access-control.js';

const DAY_MS = 86_400_000;

/** Returns a host that has run once while its provider was up. */
async function scene() {
  const clock = new SimClock();
  const provider = new IdentityProvider(clock);
  await provider.addKey('k1');
  let response = { status: 200, body: provider.keySet };
  const server = createServer((_, to) => to.writeHead(response.status).end(response.body));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const root = mkdtempSync(path.join(tmpdir(), 'triptych-keys-'));
  onTestFinished(() => {
    server.close();
    rmSync(root, { recursive: true });
  });
  function start({ worker = '', route = 'keys' } = {}) {
    const agent = { directory: path.join(root, worker) };
    mkdirSync(agent.directory, { recursive: true });
    const keys = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${route}`;
    const auth = { ...RULES, userClaim: undefined, rolesClaim: undefined, mapsUsers: false, keys };
    return startAccessControl({ host: '127.0.0.1', auth, agent }, clock, pino({ level: 'silent' }));
  }
  /** Returns whether a gateway that starts now accepts a valid token. */
  async function accepts(options = {}): Promise<boolean> {
    const access = await start(options);
    access.onApplicationShutdown!();
    const caller = access.authenticator!.identify(`Bearer ${await provider.tokenFor('ann')}`);
    return Promise.resolve(caller).then(
      () => access.unavailableReason() === null,
      () => false,
    );
  }
  const respond = (status: number, body = ''): void => void (response = { status, body });
  expect(await accepts()).toBe(true);
  return { clock, provider, root, start, accepts, respond };
}

it.each([503, 404, 302, 200])(
  'a host starts with its saved keys for 7 days while the provider sends a page with %i',
  async (status) => {
    const { clock, accepts, respond } = await scene();
    respond(status, '<h1>Maintenance</h1>');
    clock.advance(7 * DAY_MS - 1);
    expect(await accepts()).toBe(true);
    clock.advance(2);
    expect(await accepts()).toBe(false);
  },
);

it('the age counts from the last load, although the keys have not changed', async () => {
  const { clock, accepts, respond } = await scene();
  clock.advance(6 * DAY_MS);
  await accepts();
  respond(503);
  clock.advance(6 * DAY_MS);
  expect(await accepts()).toBe(true);
});

it('a new worker uses the saved keys, but not if they are from another URL or damaged', async () => {
  const { root, accepts, respond } = await scene();
  respond(503);
  expect(await accepts({ worker: 'workers/2' })).toBe(true);
  expect(await accepts({ route: 'other' })).toBe(false);
  writeFileSync(path.join(root, 'signing-keys.json'), '{');
  expect(await accepts()).toBe(false);
});

it.each([true, false])('a withdrawn key does not return (the file can be replaced: %s)', async (isWritable) => {
  const { root, accepts, respond } = await scene();
  if (!isWritable) mkdirSync(path.join(root, 'signing-keys.json.next'));
  respond(200, '{"keys": []}');
  expect(await accepts()).toBe(false);
  respond(503);
  expect(await accepts()).toBe(false);
});

it('old keys are a problem until the provider returns', async () => {
  const { clock, provider, start, respond } = await scene();
  respond(503);
  clock.advance(DAY_MS);
  const access = await start();
  expect(access.problems!()).toEqual([{ kind: 'signing-keys', detail: expect.stringContaining('responded with 503') }]);
  respond(200, provider.keySet);
  clock.advance(5_000);
  await vi.waitFor(() => expect(access.problems!()).toEqual([]), { timeout: 10_000 });
  access.onApplicationShutdown!();
});
