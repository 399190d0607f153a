/** A follower's replicas and the hosts are upgraded from 0.4.0, while lists change and calls are in flight. Both are installed packages. */
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { whyNoRelease } from '../support/former-release.js';
import { LoopbackHosts, type Started, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../support/installed-package.js';
import { patientFetch } from '../support/patient-requests.js';
import { startMirror } from './mirror.js';

const FORMER_RELEASE = '5bb93e4b';
const POLL = { timeout: 180_000, interval: 500 };
const REPLICA = `
  import { NestFactory } from '@nestjs/core';
  import { FavoritesService, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
  class Mirror {
    knownOwners = () => [];
    async reconcile(owner, items) {
      const body = JSON.stringify({ replica: process.env.REPLICA, owner, list: items.map(({ item }) => item).sort().join() });
      await (await fetch(process.env.MIRROR, { method: 'POST', body })).text();
    }
  }
  const imports = [TriptychModule.forRoot({ connectTimeoutMs: 60000 }), ListsModule.follow(FavoritesService, { name: 'sql', follower: Mirror })];
  (await NestFactory.createApplicationContext({ module: class App {}, imports }, { logger: ['error', 'warn'] })).enableShutdownHooks();
  console.log('started');`;

async function install(commit?: string): Promise<InstalledPackage> {
  const installed = await installPackage(commit);
  onTestFinished(() => installed.remove());
  await installed.run('npm', 'install', '--no-audit', '--no-fund', '@nestjs/common@12', '@nestjs/core@12', 'reflect-metadata');
  installed.write('replica.js', REPLICA);
  return installed;
}

async function stop({ child, ended }: Started): Promise<void> {
  child.kill('SIGTERM');
  await ended;
}

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))(
  'the mirror is correct after a rolling upgrade, a rollback of the application, and a later rollout',
  { timeout: 1_200_000 },
  async () => {
    const [former, current] = [await install(FORMER_RELEASE), await install()];
    const mirror = await startMirror();
    const hosts = new LoopbackHosts(packageIn(former));
    onTestFinished(() => hosts.remove());
    const running = await hosts.create();
    const TRIPTYCH_CREDENTIAL = await hosts.operate('invite --application mirror --read favorites');
    const start = async ({ project }: InstalledPackage, name: string): Promise<Started> => {
      const variables = { TRIPTYCH_CREDENTIAL, TRIPTYCH_ZONE: 'a', MIRROR: mirror.url, REPLICA: name };
      const replica = hosts.start(variables, process.execPath, path.join(project, 'replica.js'));
      await expect.poll(replica.output, POLL).toContain('started');
      return replica;
    };

    const stored = new Map<string, string>();
    const newOwners = (): string[] => Array.from({ length: 24 }, (_, at) => `user-${stored.size + at}`);
    async function add(owners: readonly string[], film: string, host = 0): Promise<void> {
      for (const owner of owners) {
        const url = `http://127.0.0.1:${hosts.portOf(host)}/v1/users/${owner}/favorites/${film}`;
        expect((await patientFetch(url, { method: 'PUT' })).ok).toBe(true);
        stored.set(owner, stored.has(owner) ? `${stored.get(owner)},${film}` : film);
      }
    }
    /** Stops a replica while its calls for some owners are in flight, and those owners have changed again. */
    async function stopInCalls(replica: Started, callMs: number): Promise<void> {
      const owners = newOwners();
      for (const owner of owners) mirror.delaysMs.set(owner, callMs);
      await add(owners, 'alien');
      await expect.poll(() => mirror.delaysMs.size, POLL).toBe(0);
      await add(owners, 'brazil');
      await stop(replica);
    }
    const untilCalled = (replica: string): Promise<void> =>
      expect
        .poll(
          async () => {
            const owners = newOwners();
            await add(owners, 'alien');
            await expect.poll(() => owners.every((owner) => mirror.callers.has(owner)), POLL).toBe(true);
            return owners.map((owner) => mirror.callers.get(owner));
          },
          { ...POLL, interval: 3_000 },
        )
        .toContain(replica);
    const untilCorrect = (timeout: number): Promise<void> =>
      expect.poll(() => [mirror.calls, mirror.lists], { ...POLL, timeout }).toEqual([0, stored]);

    const old = [await start(former, 'old-1'), await start(former, 'old-2')];
    await untilCalled('old-2');
    const upgraded = [await start(current, 'new-1')];
    // The other replica of 0.4.0 takes over after 20 seconds, and is then overwritten.
    await stopInCalls(old[0]!, 30_000);
    for (const [at, zone] of ZONES.entries()) {
      await stop(running[at]!);
      await add(newOwners(), 'alien', (at + 1) % ZONES.length);
      await untilReady(hosts.portOf(at), hosts.serve(zone, packageIn(current)));
    }
    upgraded.push(await start(current, 'new-2'));
    await stopInCalls(old[1]!, 30_000);
    await untilCorrect(POLL.timeout);

    // The calls end within the drain, so the mirror is correct well before a repeat.
    await untilCalled('new-1');
    await stopInCalls(upgraded[0]!, 11_000);
    await untilCorrect(20_000);

    await start(former, 'rolled-back');
    await untilCalled('rolled-back');
    await stopInCalls(upgraded[1]!, 11_000);
    await untilCorrect(20_000);
  },
);
