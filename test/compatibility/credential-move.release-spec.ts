/** Follows "Move an application to a credential" in upgrade.md, under devices that keep their sessions and never repeat a request. */
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { errorWithStatus, expectNoFailures } from '../support/failed-requests.js';
import { FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';
import { LOOPBACK, urlOf } from '../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { installPackage, packageIn } from '../support/installed-package.js';
import { sendSteadily } from '../support/load/plain-client.js';

/** Its arguments are its port and, if it has joined, its data directory. */
const SHOP = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { defineList, HealthModule, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
  const [port, data] = process.argv.slice(2);
  class Shop {}
  const wishes = ListsModule.forFeature(defineList('wishes', { kind: 'set' }));
  const triptych = TriptychModule.forRoot({ ...(data && { data }), principalOf: () => ({ kind: 'device', name: 'ann' }) });
  Module({ imports: [triptych, HealthModule, wishes] })(Shop);
  const app = await NestFactory.create(Shop);
  await app.enableShutdownHooks().listen(port, '${LOOPBACK}');
`;

const isSkipped = lacks('release', whyNoRelease(FORMER_RELEASE));

it.skipIf(isSkipped)('a joined application of the former release moves to a credential without a failed request', async () => {
  const [former, current] = await Promise.all([installPackage(FORMER_RELEASE), installPackage()]);
  for (const installed of [former, current]) {
    onTestFinished(() => installed.remove());
    const nest = ['common', 'core', 'platform-express'].map((name) => `@nestjs/${name}@12`);
    await installed.run('npm', 'install', '--no-audit', '--no-fund', ...nest, 'reflect-metadata');
    installed.write('shop.js', SHOP);
  }
  const hosts = new LoopbackHosts(packageIn(current));
  onTestFinished(() => hosts.remove());
  await hosts.create();
  const portOf = (at: number): number => hosts.portOf(3 + at);
  const shops: Started[] = [];
  async function startShop(at: number, project: string, variables: NodeJS.ProcessEnv, ...data: string[]): Promise<void> {
    shops[at] = hosts.start(variables, process.execPath, path.join(project, 'shop.js'), `${portOf(at)}`, ...data);
    await untilReady(portOf(at), shops[at]);
  }
  for (const [at, zone] of ZONES.entries()) {
    const words = `join ${await hosts.operate('invite --role gateway')} --zone ${zone} --advertise ${LOOPBACK} --port ${portOf(at)}`;
    const command = [programOf('cli', packageIn(former)), ...words.split(' '), '--data', `shop-${zone}`];
    const join = hosts.start({}, process.execPath, ...command);
    expect(await join.ended, join.output()).toBe(0);
    await startShop(at, former.project, {}, `shop-${zone}`);
  }

  async function send(at: number, method: string, rest: string, session: string | null) {
    const headers = session === null ? {} : { 'session-token': session };
    const response = await fetch(`${urlOf(portOf(at))}/v1/users/ann/wishes${rest}`, { method, headers });
    return { status: response.status, text: await response.text(), session: response.headers.get('session-token') };
  }
  await expect.poll(() => send(0, 'PUT', '/first', null), POLL).toMatchObject({ session: expect.any(String) });
  const { session: formerSession } = await send(0, 'GET', '', null);
  const added = ['first'];
  let session = formerSession;
  /** The zone that the load balancer leaves out, and the requests that it has sent. */
  let drained: number | undefined;
  const requests: Promise<unknown>[] = [];
  const stop = sendSteadily(2, async (index) => {
    const serving = [0, 1, 2].filter((at) => at !== drained);
    const request = send(serving[index % serving.length]!, 'PUT', `/item-${index}`, session);
    requests.push(request);
    const response = await request;
    if (response.status >= 300) throw errorWithStatus(response.status, `${response.status} ${response.text}`);
    added.push(`item-${index}`);
    session = response.session;
  });
  onTestFinished(async () => {
    await stop();
  });

  const credential = await hosts.operate('invite --application shop --write wishes --keep-sessions');
  for (const [at, zone] of ZONES.entries()) {
    drained = at;
    await Promise.allSettled(requests);
    shops[at]!.child.kill('SIGTERM');
    await shops[at]!.ended;
    await startShop(at, current.project, { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: zone });
    drained = undefined;
    await hosts.operate(`members remove gateway-${zone}2`);
  }
  await hosts.operate('rotate token-secret');
  await expectNoFailures((await stop()).failures);

  const { status, text } = await send(0, 'GET', '?limit=500', formerSession);
  expect(status, text).toBe(200);
  expect(JSON.parse(text).items.map(({ itemId }: { itemId: string }) => itemId)).toEqual(expect.arrayContaining(added));
  await hosts.operate('rotate token-secret --retire');
  await expect.poll(() => send(0, 'GET', '', formerSession), POLL).toMatchObject({ status: 400 });
  const report = await hosts.operate('status --wait 3m');
  expect(report).toContain('3 replicas');
  expect(report).not.toContain('--keep-sessions');
});
