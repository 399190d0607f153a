import { expect, it } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { plainOutput, userName } from '@app/terminal';
import { systemClock } from '@app/time';
import { hasStoredAudit, storeAudit, storedAudit } from './stored-audit.js';

function recording() {
  const warnings: string[] = [];
  const output = { ...plainOutput(() => {}), warn: (line: string) => void warnings.push(line) };
  return { store: new MemoryListStore(systemClock), warnings, output };
}

it('keeps the last 1,000 commands, oldest first', async () => {
  const { store, output } = recording();
  for (let count = 1; count <= 1_002; count++) await storeAudit(store, { count }, output);
  const entries = await storedAudit(store);
  expect([entries.length, entries[0], entries.at(-1)]).toMatchObject([
    1_000,
    { by: userName(), body: '{"count":3}' },
    { body: '{"count":1002}' },
  ]);
});

it('never drops an entry silently', async () => {
  const { store, output, warnings } = recording();
  store.failNext(new TriptychError('STORE_READ_TIMEOUT', 'too slow'));
  await storeAudit(store, {}, output);
  await connectCluster(undefined, { TRIPTYCH_SEEDS: '127.0.0.1:1' }).audit({ action: 'export user' }, output);
  await connectCluster('no-such-cluster', {}).audit({ action: 'export user' }, output);
  expect(warnings).toEqual(Array(3).fill(expect.stringContaining('audit log')));
});

it.each([
  [{}, false],
  [{ TRIPTYCH_ENGINE: 'cassandra' }, true],
  [{ TRIPTYCH_MIGRATE_TO: 'cassandra' }, true],
])('a deployment with %o stores its audit log: %s', (variables, isStored) => {
  expect(hasStoredAudit({ origin: { kind: 'seeds' }, variables: () => variables })).toBe(isStored);
});
