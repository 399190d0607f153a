/** Three hosts from the installed package, and two applications (application.mjs) on a fourth. */
import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { threeHosts } from '../../../support/hosts/three-hosts.js';

const PEERS = ['@nestjs/common@12', '@nestjs/core@12', 'reflect-metadata', 'rxjs'];

export interface TimedRequest {
  readonly target: 'application' | 'favorites';
  /** `ok`, an error code, a status and its body, or `no response` and the reason. */
  readonly outcome: string;
  readonly fromMs: number;
  readonly tookMs: number;
}

type Application = <Result>(command: string, ...args: unknown[]) => Promise<Result>;

export async function twoApplications() {
  const { installed, a, b, c, laptop, start, triptych, create } = await threeHosts();
  await installed.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...PEERS);
  for (const host of [a, b, c]) {
    await create(host, 1);
    start(host, 'serve');
  }
  const operate = (...words: string[]): Promise<string> => triptych(a, ...words);
  await operate('status', '--wait', '3m');
  const program = path.join(installed.project, 'application.mjs');
  copyFileSync(path.join(import.meta.dirname, 'application.mjs'), program);

  const run = async (name: string, list: string, rights: string): Promise<Application> => {
    const credential = await operate('invite', '--application', name, '--write', rights);
    const command = ['env', `TRIPTYCH_CREDENTIAL=${credential}`, 'TRIPTYCH_ZONE=a', process.execPath, program, list];
    const child = laptop.spawn(command, ['pipe', 'pipe', 'inherit']);
    const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
    return async (...words) => {
      child.stdin!.write(`${JSON.stringify(words)}\n`);
      const { value, done } = await lines.next();
      if (done) throw new Error(`${name} has ended`);
      return JSON.parse(value).result;
    };
  };
  const [noisy, shop] = [await run('noisy', 'counters', 'counters,favorites'), await run('shop', 'wishes', 'wishes')];
  await noisy('fill');
  const gateways = [a, b, c].map(({ name }) => `http://${name}:3000`);

  /** Measures the requests of the others from the moment when the flood begins. */
  const during = async (flood: string, durationMs: number) => {
    await noisy('flood', flood);
    const requests = await shop<TimedRequest[]>('measure', gateways, durationMs);
    return { requests, floodOutcomes: await noisy<Record<string, number>>('stop') };
  };
  return { a, operate, noisy, shop, during };
}
