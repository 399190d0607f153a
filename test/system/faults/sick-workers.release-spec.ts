/** A team's gateway with two workers, one of which becomes unready or enters a busy loop. */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fetch } from 'undici';
import { expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

const POLL = { timeout: 120_000, interval: 100 };
const PEERS = ['common', 'core', 'microservices', 'platform-fastify'].map((name) => `@nestjs/${name}`);
const [FIRST, SECOND] = ['gateway-a1', 'gateway-a1-w2'];

/** Files in the working directory control each worker. */
const APPLICATION = `
  import 'reflect-metadata';
  import { existsSync, rmSync } from 'node:fs';
  import { GatewayModule, ReadinessChecks, runGateway } from '@triptych-queue/triptych/nest';
  const name = process.env.TRIPTYCH_NODE_ID;
  await runGateway(GatewayModule.forRoot(), (app) => app.get(ReadinessChecks).register('file', () => !existsSync(name + '.unready')));
  setInterval(() => {
    if (!existsSync(name + '.loop')) return;
    rmSync(name + '.loop');
    for (;;);
  }, 50);`;

it.skipIf(lacks('namespaces', whyNoNamespaces()))('an unready or looping worker loses its share of the connections', async () => {
  const { installed, a, b, c, laptop, start, triptych, create } = await threeHosts();
  await installed.run('npm', 'install', '--no-audit', '--no-fund', ...PEERS, 'reflect-metadata', 'rxjs');
  installed.write('main.js', APPLICATION);
  await create(a, 1);
  start(a, 'serve', '--role', 'store');
  const gateway = start(a, 'serve', '--workers', '2', '--gateway', path.join(installed.project, 'main.js'));
  for (const host of [b, c]) {
    await create(host, 1);
    start(host, 'serve');
  }
  await triptych(a, 'status', '--wait', '4m');

  const { dispatcher } = new Dialer(laptop);
  const probe = async (): Promise<string> => {
    const response = await fetch('http://a.example:3000/health/ready', { headers: { connection: 'close' }, dispatcher });
    await response.text();
    return `${/gateway=([^;]+)/.exec(response.headers.get('served-by')!)![1]} ${response.status}`;
  };
  const expectResponses = (...expected: string[]) =>
    expect
      .poll(async () => [...new Set(await Promise.all(Array.from({ length: 24 }, probe)))].toSorted(), POLL)
      .toEqual(expected);
  const file = (name: string): string => path.join(a.directory, name);
  await expectResponses(`${FIRST} 200`, `${SECOND} 200`);

  writeFileSync(file(`${FIRST}.unready`), '');
  await expectResponses(`${SECOND} 200`);
  // Without a ready worker, the port must still report the reason.
  writeFileSync(file(`${SECOND}.unready`), '');
  await expectResponses(`${FIRST} 503`, `${SECOND} 503`);
  rmSync(file(`${FIRST}.unready`));
  await expectResponses(`${FIRST} 200`);
  rmSync(file(`${SECOND}.unready`));
  await expectResponses(`${FIRST} 200`, `${SECOND} 200`);
  expect(gateway.output()).not.toContain('a worker has exited');

  const loopMs = Date.now();
  writeFileSync(file(`${SECOND}.loop`), '');
  // Any unresponsive worker is killed after a minute.
  await expect.poll(() => gateway.output(), { ...POLL, timeout: 45_000 }).toContain('killing an unresponsive worker');
  console.log(`the looping worker was killed after ${Date.now() - loopMs} ms`);
  await expectResponses(`${FIRST} 200`, `${SECOND} 200`);

  writeFileSync(file(`${SECOND}.unready`), '');
  await expectResponses(`${FIRST} 200`);
  const { code, output } = await gateway.stop();
  expect(code, output).toBe(0);
});
