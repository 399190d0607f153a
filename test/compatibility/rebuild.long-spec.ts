/**
 * A store process loses its disk and is rebuilt from two others, with the former release on either side or on neither. The clusters
 * run at the same time, because each spends most of its time waiting for writes in flight.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { serviceContext, zoneId } from '@app/contracts';
import type { StoreNodeStats } from '@app/store';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { adminCall } from '../../libs/cluster/cluster-admin/admin-call.js';
import { environmentOf } from '../../libs/local-cluster/src/plan/child-environment.js';
import { planOnPorts } from '../../libs/local-cluster/src/plan/plan-on-ports.js';
import { type Entries, entriesIn } from '../../libs/local-cluster/src/supervisor/entries.js';
import { SupervisedProcess } from '../../libs/local-cluster/src/supervisor/supervised-process.js';
import { lacks } from '../support/capability.js';
import { buildRelease, FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';
import { eventually } from '../support/local-cluster.js';

const TIMEOUT_MS = 90_000;
/** Lists that are one record, a list that is split into records, and a list that is too large for a page. */
const LISTS = [...Array.from({ length: 30 }, () => 5), 100, 500].map((length, index) => ({
  table: 'favorites',
  row: `user-${index}`,
  items: Array.from({ length }, (_, film) => ({ item: `film-${film}`, value: randomBytes(length === 500 ? 600 : 8) })),
}));
/** Enough further lists for a copy in key order. */
const SMALL_LISTS = 1_000;

/** Waits until `check` resolves to a truthy value. An error counts as false, and the last one is reported on a timeout. */
async function until(what: string, check: () => Promise<unknown>): Promise<void> {
  let lastError: unknown;
  const failed = (error: unknown): boolean => {
    lastError = error;
    return false;
  };
  await eventually(() => check().then(Boolean, failed), TIMEOUT_MS, what).catch((error: Error) => {
    throw new Error(error.message, { cause: lastError });
  });
}

describe.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('a store process that has lost its disk', () => {
  const programs = { today: path.resolve('dist/apps'), former: '' };
  const started: SupervisedProcess[] = [];
  let scratch: string;

  beforeAll(async () => {
    scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-rebuild-'));
    programs.former = await buildRelease(FORMER_RELEASE, path.join(scratch, 'sources'));
  });

  afterAll(async () => {
    await Promise.all(started.map((child) => child.kill()));
    fs.rmSync(scratch, { recursive: true, force: true });
  });

  it.concurrent.for([
    { receiver: 'today', sources: 'today' },
    { receiver: 'today', sources: 'former' },
    { receiver: 'former', sources: 'today' },
  ] as const)(
    'runs $receiver and is rebuilt from $sources',
    { timeout: 4 * TIMEOUT_MS },
    async ({ receiver, sources }, { expect }) => {
      const directory = fs.mkdtempSync(path.join(scratch, 'cluster-'));
      const [secretFile, adminTokenFile] = [path.join(directory, 'secret'), path.join(directory, 'admin.token')];
      for (const file of [secretFile, adminTokenFile]) fs.writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
      const identity = { clusterId: path.basename(directory), secretFile, adminTokenFile };
      const place = { port: 0, dataDirectory: directory, hasConsole: false };
      const plan = await planOnPorts({ zones: 3, nodesPerZone: 1 }, place, { survive: 'zone' });
      const start = async (name: string, release: keyof typeof programs): Promise<SupervisedProcess> => {
        const planned = plan.processes.find((one) => one.name === name)!;
        const environment = environmentOf(planned, plan, identity, process.env);
        const entry = entriesIn(programs[release])[planned.role as keyof Entries];
        const child = new SupervisedProcess(
          planned,
          { entry, environment, logFile: path.join(directory, `${name}.log`) },
          () => {},
        );
        started.push(child);
        await child.start(TIMEOUT_MS);
        return child;
      };
      const call = <T>({ record }: SupervisedProcess, route: string, body?: object): Promise<T> =>
        adminCall<T>(adminTokenFile, record, {
          method: body ? 'POST' : 'GET',
          path: route,
          ...(body && { body }),
          timeoutMs: 10_000,
        });
      const syncOf = async (node: SupervisedProcess): Promise<StoreNodeStats['slotSync']> =>
        (await call<{ store: StoreNodeStats }>(node, 'state')).store.slotSync;
      const [lost, source] = await Promise.all([start('a1', receiver), start('b1', sources), start('c1', sources)]);
      const seeds = plan.processes.filter(({ role }) => role === 'store');
      const connection = connectListStore({ seeds, clusterId: identity.clusterId, nodeName: 'test', zone: zoneId('zone-b') });
      try {
        await whenReady(connection, TIMEOUT_MS);
        const context = () => serviceContext('test', systemClock.monotonicMs() + 10_000);
        for (const { table, row, items } of LISTS)
          for (let from = 0; from < items.length; from += 50) {
            const batch = { table, row, items: items.slice(from, from + 50), level: 'ALL' } as const;
            await until(`${row} is written`, () => firstValueFrom(connection.store.addAll(batch, context())));
          }
        for (let from = 0; receiver === sources && from < SMALL_LISTS; from += 50) {
          const batches = Array.from(
            { length: 50 },
            (_, i) => ({ ...LISTS[0]!, row: `small-${from + i}`, level: 'ALL' }) as const,
          );
          await Promise.all(
            batches.map((batch) =>
              until(`${batch.row} is written`, () => firstValueFrom(connection.store.addAll(batch, context()))),
            ),
          );
        }
      } finally {
        connection.close();
      }

      await lost.kill();
      fs.rmSync(seeds.find(({ name }) => name === 'a1')!.dataDirectory!, { recursive: true });
      const rebuilt = await start('a1', receiver);
      if (receiver === sources) {
        const gateway = await start('gateway-b', 'today');
        await until('the rate is set', () => call(gateway, 'settings', { set: { 'rebuild-rate': '5MB/s' }, by: 'ann' }));
        await until('a1 follows the setting', async () => (await syncOf(rebuilt)).bytesPerSecond === 5_000_000);
      }
      await until('a1 votes', async () => (await syncOf(rebuilt)).syncedSlots === 4096);

      for (const { table, row, items } of LISTS) {
        const { digest } = await call<{ digest: string }>(source, `rows/${table}/${row}`);
        expect(await call(rebuilt, `rows/${table}/${row}`)).toMatchObject({ vote: true, digest, itemCount: items.length });
      }
      const { rowsPulled, rowsStreamed, rowsSorted } = await syncOf(rebuilt);
      // A write that was slow to reach a1 leaves a hint, which can deliver its list before the sync does.
      if (receiver === sources) expect(rowsSorted).toBeGreaterThan(LISTS.length / 2);
      else expect(rowsStreamed).toBeGreaterThan(LISTS.length / 2);
      expect(rowsPulled).toBeGreaterThan(LISTS.length / 2);
    },
  );
});
