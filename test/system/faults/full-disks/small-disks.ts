/** Three hosts with small disks, and an application that keeps reading its list and the favorites. */
import { copyFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fetch } from 'undici';
import { expect, onTestFailed } from 'vitest';
import { expectNoFailures, statusOf, type FailedRequest } from '../../../support/failed-requests.js';
import { Dialer } from '../../../support/hosts/dialer.js';
import type { Host, RunningCommand } from '../../../support/hosts/host.js';
import { threeHosts } from '../../../support/hosts/three-hosts.js';

export const PATIENCE = { timeout: 120_000, interval: 500 };

/** Each host's disk is mounted on `disk`, in its own mount namespace. */
export async function smallDisks(workers: readonly [number, number, number]) {
  const scene = await threeHosts('disk/data');
  const { installed, a, b, c, laptop, start, triptych, create } = scene;
  const { devDependencies: versions } = JSON.parse(readFileSync('package.json', 'utf8'));
  const peers = ['@nestjs/common', '@nestjs/core', 'reflect-metadata', 'rxjs'].map((name) => `${name}@${versions[name]}`);
  await installed.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...peers);
  const hosts = [a, b, c];
  const servers = new Map<Host, RunningCommand>();
  onTestFailed(() => servers.forEach((server) => console.log(server.output().slice(-6_000))));
  const serve = (host: Host): void => void servers.set(host, start(host, 'serve'));
  const setUp = async (host: Host, workerCount: number): Promise<void> => {
    await host.shell('mkdir disk; mount -t tmpfs -o size=200m disk disk');
    await create(host, workerCount);
    serve(host);
  };
  for (const [at, host] of hosts.entries()) {
    await setUp(host, workers[at]!);
  }
  await triptych(a, 'status', '--wait', '2m');

  const { dispatcher } = new Dialer(laptop);
  const urlOf = (host: Host): string => `http://${host.name}:3000`;
  /** Returns `ok`, or the error code. */
  const send = async (method: string, user: string, film: string, level = 'quorum'): Promise<string> => {
    const headers = { consistency: level };
    const response = await fetch(`${urlOf(a)}/v1/users/${user}/favorites/${film}`, { method, headers, dispatcher });
    const body = await response.text();
    return response.ok ? 'ok' : (JSON.parse(body) as { code: string }).code;
  };
  for (const user of ['ann', 'bob', 'eve']) await expect.poll(() => send('PUT', user, 'alien-1979'), PATIENCE).toBe('ok');

  const program = path.join(installed.project, 'application.mjs');
  copyFileSync(path.join(import.meta.dirname, 'application.mjs'), program);
  const startApplication = async (list: string, ...args: string[]): Promise<RunningCommand> => {
    const credential = await triptych(a, 'invite', '--application', list, '--write', list);
    return laptop.start('env', `TRIPTYCH_CREDENTIAL=${credential}`, 'TRIPTYCH_ZONE=a', process.execPath, program, list, ...args);
  };
  const reader = await startApplication('wishes', ...hosts.map(urlOf));
  const readCount = (): number => reader.output().split('has read').length - 1;
  let judgedCount = 0;
  const expectNoReadFailed = async (): Promise<void> => {
    const countBefore = readCount();
    await expect.poll(readCount, PATIENCE).toBeGreaterThan(countBefore + 20);
    const lines = (reader.output().match(/^\{"fromMs.*/gm) ?? []).slice(judgedCount);
    judgedCount += lines.length;
    const failures = lines.map((line) => JSON.parse(line) as Omit<FailedRequest, 'status'>);
    await expectNoFailures(failures.map((failure) => ({ ...failure, status: statusOf(failure) })));
  };
  await expect.poll(() => reader.output(), PATIENCE).toMatch(/has read|Node\.js v/);
  expect(reader.output()).toContain('has read');
  const status = async (): Promise<string> => (await start(a, 'status').ended).output;
  return { ...scene, hosts, servers, serve, setUp, send, status, startApplication, expectNoReadFailed };
}
