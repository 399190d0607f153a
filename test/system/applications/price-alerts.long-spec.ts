/** The book shop tells the readers who wish for a book of its new price. The hosts and the shop's replicas run from the installed package. */
import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import supertest from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { LoopbackHosts, POLL, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';
import { compileAsUser, installPackage, packageIn } from '../../support/installed-package.js';
import { patientRequest } from '../../support/patient-requests.js';

const READERS = Array.from({ length: 5_000 }, (_, at) => `reader-${10_000 + at}`);
const PACKAGES = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-fastify', '@nestjs/swagger', 'reflect-metadata'];
const COMPILER_OPTIONS = '--module nodenext --declaration --skipLibCheck --experimentalDecorators --emitDecoratorMetadata';

/** A line on standard input stands for the shop's job queue. The replica prints each reader whom it has told. */
const SHOP = `
  import { Module } from '@nestjs/common';
  import { AS_SERVICE, runGateway } from '@triptych-queue/triptych/nest';
  import { tap } from 'rxjs';
  import { AppModule } from './app.module.js';
  import { Wishes } from './lists.js';
  import { Inbox, PriceAlerts, PriceAlertsModule } from './price-alerts.js';
  class Shop {}
  Module({ imports: [AppModule, PriceAlertsModule] })(Shop);
  const app = await runGateway(Shop);
  const inbox = app.get(Inbox);
  const { set } = inbox;
  inbox.set = (request, context) => set(request, context).pipe(tap(() => console.log('told ' + request.user)));
  process.stdin.on('data', (line) => {
    const reply$ = String(line).startsWith('estimate')
      ? app.get(Wishes).estimateOwners({ item: 'emma' }, AS_SERVICE)
      : app.get(PriceAlerts).announce('drop-1', 'emma', 499);
    reply$.subscribe({ next: (reply) => console.log('replied ' + JSON.stringify(reply)), error: (error) => console.log('failed ' + error) });
  });`;

const toldBy = ({ output }: Started): string[] => output().match(/(?<=^told )\S+(?=\n)/gm) ?? [];

it('5,000 readers get exactly one alert each, while a replica of the shop and a zone fail', { timeout: 900_000 }, async () => {
  const installed = await installPackage();
  onTestFinished(() => installed.remove());
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  const packages = PACKAGES.map((name) => `${name}@${devDependencies[name]}`);
  const hosts = new LoopbackHosts(packageIn(installed));
  onTestFinished(() => hosts.remove());
  await installed.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...packages);
  cpSync('examples/book-shop/src', installed.project, { recursive: true });
  installed.write('shop.js', SHOP);
  const [[, hostB]] = await Promise.all([
    hosts.create(),
    compileAsUser(installed, ...COMPILER_OPTIONS.split(' '), 'app.module.ts', 'price-alerts.ts'),
  ]);
  const TRIPTYCH_CREDENTIAL = await hosts.operate('invite --application book-shop --write wishes,shelf,members,cart,inbox');
  const start = async (TRIPTYCH_ZONE: string, block: number): Promise<Started> => {
    const port = hosts.portOf(block);
    const ports = { TRIPTYCH_PORT_HTTP: `${port}`, TRIPTYCH_PORT_ADMIN: `${port + 3}`, TRIPTYCH_PORT_METRICS: `${port + 5}` };
    const replica = hosts.start(
      { TRIPTYCH_CREDENTIAL, TRIPTYCH_ZONE, ...ports },
      process.execPath,
      path.join(installed.project, 'shop.js'),
    );
    await untilReady(port, replica);
    return replica;
  };
  const [first, second] = await Promise.all([start('a', 3), start('c', 4)]);
  const device = supertest(`http://127.0.0.1:${hosts.portOf(4)}`);
  const inboxOf = async (reader: string) => (await patientRequest(() => device.get(`/v1/users/${reader}/inbox`))).body.items;
  const markRead = (reader: string, id: string) =>
    device.patch(`/v1/users/${reader}/inbox/${id}`).send({ fields: { isRead: true } });

  await patientRequest(() => device.put('/v1/users/changed-her-mind/wishes/emma'));
  await patientRequest(() => device.put('/v1/users/wants-another/wishes/dune'));
  installed.write('wishes.csv', `user,item\n${READERS.map((reader) => `${reader},emma\n`).join('')}`);
  await hosts.operate(`import ${path.join(installed.project, 'wishes.csv')} --list wishes`);
  await patientRequest(() => device.delete('/v1/users/changed-her-mind/wishes/emma'), 204);
  await expect
    .poll(() => (second.child.stdin!.write('estimate'), second.output()), { ...POLL, interval: 500 })
    .toContain('replied {"count"');

  first.child.stdin!.write('announce');
  // The first update activates a data format, which needs every zone.
  await expect.poll(() => toldBy(first).length, POLL).toBeGreaterThan(0);
  const early = toldBy(first)[0]!;
  const [unread] = await inboxOf(early);
  await patientRequest(() => markRead(early, 'drop-1'));
  await expect.poll(() => toldBy(first).length, POLL).toBeGreaterThan(500);
  hostB!.child.kill('SIGKILL');
  const beforeLoss = toldBy(first).length;
  await expect.poll(() => toldBy(first).length, POLL).toBeGreaterThan(beforeLoss + 500);
  first.child.kill('SIGKILL');
  await first.ended;
  expect(toldBy(first).length).toBeLessThan(READERS.length);

  second.child.stdin!.write('announce');
  await expect.poll(second.output, POLL).toMatch(/^replied \d+$/m);
  const told = [...toldBy(first), ...toldBy(second)];
  expect(new Set(told).size).toBe(told.length);
  const exported = (await hosts.operate('export --list inbox'))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(exported.map(({ row, item }) => `${row} ${item}`).sort()).toEqual(READERS.map((reader) => `${reader}:inbox drop-1`));
  expect(await inboxOf(early)).toEqual([{ ...unread, value: { book: 'emma', price: 499, isRead: true } }]);
  await patientRequest(() => device.patch(`/v1/users/${early}/inbox/drop-1`).send({ fields: { price: 1 } }), 403);
});
