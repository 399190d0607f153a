/** `triptych upgrade` on a cluster that devices use: to a build under another name, and back. */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { CommonState } from '@app/admin-api';
import { checkHistory } from '@app/history';
import { SeededRandom } from '@app/time';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { adminCall } from '../../../libs/cluster/cluster-admin/admin-call.js';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import { localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { RecordedDevices } from '../../support/load/recorded-devices.js';

const ZONES = ['a', 'b', 'c'];
const FIRST = path.resolve('dist');
const NEXT = '9.9.9-next';

let scratch: string;
let next: string;
let cluster: LocalCluster;

beforeAll(async () => {
  scratch = mkdtempSync(path.join(tmpdir(), 'triptych-upgrade-'));
  next = path.join(scratch, 'dist');
  for (const app of ['gateway', 'favorites-service', 'cluster'])
    cpSync(path.join(FIRST, 'apps', app), path.join(next, 'apps', app), { recursive: true });
  writeFileSync(path.join(next, 'build.json'), JSON.stringify({ release: NEXT }));
  symlinkSync(path.resolve('node_modules'), path.join(scratch, 'node_modules'));
  cluster = await localCluster({ nodesPerZone: 1, build: FIRST });
});
afterAll(async () => {
  await cluster?.end();
  rmSync(scratch, { recursive: true, force: true });
});

async function command(...words: string[]): Promise<string[]> {
  const said: string[] = [];
  expect(await runOn(cluster.dataDirectory, words, (line) => said.push(line), next)).toBe(0);
  return said;
}

/** What gateways and store nodes say of themselves. */
async function releases(): Promise<Set<unknown>> {
  const asked = cluster.processes.filter(({ adminPort }) => adminPort !== null);
  const tokenFile = path.join(cluster.dataDirectory, 'admin.token');
  const states = await Promise.all(
    asked.map((one) => adminCall<CommonState>(tokenFile, one, { method: 'GET', path: 'state', timeoutMs: 5_000 })),
  );
  expect(states).toHaveLength(2 * ZONES.length);
  return new Set(states.map(({ release }) => release));
}

it('an upgrade and the way back lose nothing, and fail no request of a device that tries a second gateway', async () => {
  const { release: first } = JSON.parse(readFileSync(path.join(FIRST, 'build.json'), 'utf8')) as { release: string };
  expect(await releases()).toEqual(new Set([first]));
  const seed = COMMIT.seed;
  const devices = new RecordedDevices({
    gateways: ZONES.map((zone) => cluster.gateway(zone)),
    users: ['ann', 'bob'],
    films: ['alien-1979', 'brazil-1985', 'contact-1997'],
    devices: [
      { level: 'QUORUM', keepsToken: false },
      { level: 'SESSION', keepsToken: true },
      { level: 'SESSION', keepsToken: true },
    ],
    random: new SeededRandom(seed),
    attempts: 2,
  });
  devices.start();
  await devices.answered(20);

  expect((await command('upgrade')).at(-1)).toBe(`done: ${ZONES.map((zone) => `zone-${zone} runs ${NEXT}`).join(', ')}`);
  expect(await releases()).toEqual(new Set([NEXT]));
  await command('process', 'kill', 'b1');
  await command('process', 'start', 'b1');
  expect(await releases()).toEqual(new Set([NEXT]));
  // A new cluster already has the latest data format, so this changes nothing.
  expect((await command('upgrade', '--finish')).at(-1)).toContain('finished');
  await command('upgrade', '--rollback');
  expect(await releases()).toEqual(new Set([first]));

  await devices.answered(20);
  await devices.stop();
  await expectNoFailures(devices.givenUp);
  await devices.readAll('afterwards', 'QUORUM');
  expect(checkHistory(devices.operations), `seed ${seed}`).toEqual([]);
});
