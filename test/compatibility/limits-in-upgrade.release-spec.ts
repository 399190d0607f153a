/** An application with limits is upgraded from the last release that has no record of limits, and then its hosts. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, type Observable } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { lacks } from '../support/capability.js';
import { whyNoRelease } from '../support/former-release.js';
import { LoopbackHosts, POLL, programOf, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { installPackage, packageIn } from '../support/installed-package.js';

const FORMER_RELEASE = '5bb93e4b';
const FORMER_APPLICATION = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
  import { concatMap, defer, from, lastValueFrom, retry } from 'rxjs';
  class History extends clientOf(defineList('history', { kind: 'set', keepNewest: 4 })) {}
  class App {}
  Module({ imports: [TriptychModule.forRoot({}), ListsModule.forFeature({ service: History, routes: false })] })(App);
  const app = await NestFactory.createApplicationContext(App, { logger: false });
  app.enableShutdownHooks();
  const add = (item) => defer(() => app.get(History).add({ user: 'ann', item })).pipe(retry({ count: 60, delay: 500 }));
  await lastValueFrom(from('abcde').pipe(concatMap(add)));
  console.log('written');
  setInterval(() => {}, 1000);
`;

const patiently = <T>(call: () => Observable<T>): Promise<T> => vi.waitFor(() => firstValueFrom(call()), POLL);

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('a list keeps its limit, whatever a canary declares', async () => {
  const former = await installPackage(FORMER_RELEASE);
  onTestFinished(() => former.remove());
  const hosts = new LoopbackHosts(packageIn(former));
  onTestFinished(() => hosts.remove());
  const running = await hosts.create();
  const credential = await hosts.operate('invite --application shop --write history');
  const newCommand = (words: string): Promise<string> =>
    new Promise((resolve) => {
      const args = [programOf('cli'), ...words.split(' '), '--data', path.join(hosts.directory, 'a')];
      execFile(process.execPath, args, (_, stdout, stderr) => resolve(stdout + stderr));
    });
  async function replica(keepNewest: number) {
    class History extends clientOf(defineList('history', { kind: 'set', keepNewest })) {}
    vi.stubEnv('TRIPTYCH_CREDENTIAL', credential).stubEnv('TRIPTYCH_ZONE', 'b');
    const imports = [TriptychModule.forRoot({}), ListsModule.forFeature({ service: History, routes: false })];
    const app = await Test.createTestingModule({ imports }).compile();
    vi.unstubAllEnvs();
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => (closed ??= app.close());
    onTestFinished(close);
    const history = (await app.init()).get(History);
    const items = async (): Promise<string> =>
      (await patiently(() => history.page({ user: 'ann', limit: 9, level: 'QUORUM' }, AS_SERVICE))).items
        .map(({ item }) => item)
        .join('');
    return { add: (item: string) => patiently(() => history.add({ user: 'ann', item }, AS_SERVICE)), items, close };
  }
  const exported = async (): Promise<string> =>
    JSON.parse(await vi.waitFor(() => hosts.operate('users export ann'), POLL))
      .lists.history.map(({ itemId }: { itemId: string }) => itemId)
      .join('');

  const nest = ['common', 'core'].map((name) => `@nestjs/${name}@12`);
  await former.run('npm', 'install', '--no-audit', '--no-fund', ...nest, 'reflect-metadata');
  former.write('app.js', FORMER_APPLICATION);
  const variables = { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a' };
  const formerApplication = hosts.start(variables, process.execPath, path.join(former.project, 'app.js'));
  await expect.poll(formerApplication.output, POLL).toContain('written');
  await expect.poll(() => newCommand('status'), POLL).toMatch(/shop runs 0\.4\.0.*history/s);

  const upgraded = await replica(4);
  expect(await upgraded.items()).toBe('bcde');
  formerApplication.child.kill('SIGTERM');
  await once(formerApplication.child, 'close');

  let expected = 'bcde';
  for (const [at, zone] of [...ZONES, null].entries()) {
    const canary = await replica(1);
    for (const [writer, item] of [[canary, 'fhjl'[at]!] as const, [upgraded, 'gikm'[at]!] as const]) await writer.add(item);
    expected = `${expected}${'fhjl'[at]}${'gikm'[at]}`.slice(-4);
    expect([await canary.items(), await upgraded.items(), await exported()]).toEqual([expected, expected, expected]);
    await canary.close();
    if (zone === null) break;
    running[at]!.child.kill('SIGTERM');
    await running[at]!.ended;
    running[at] = hosts.serve(zone, '.');
    await untilReady(hosts.portOf(at), running[at]);
  }

  await upgraded.close();
  const stricter = await replica(2);
  await expect.poll(() => newCommand('lists tighten history --keep-newest 2 --yes'), POLL).toContain('deletes 2 items of 1 user');
  await expect.poll(stricter.items, POLL).toBe('lm');
  // The command is of the former release, which reads the lease.
  expect(await exported()).toBe('lm');
});
