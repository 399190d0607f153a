/** test/rights checks every message against real hosts. */
import { expect, it } from 'vitest';
import { PATTERNS } from '@app/contracts';
import type { ActorId } from '../core/causality/dot.js';
import { encodeDelta } from '../core/row/delta.js';
import { checkRights } from './check-rights.js';

const RIGHTS = { read: [], write: ['favorites'] };

function commit({ row = 'ann' as unknown, item = 'heat', position = 'T1', bytes = 1 }): void {
  const version = { facet: 'cell', position, value: new Uint8Array(bytes) } as const;
  const delta = encodeDelta({ item, dot: { actor: '0'.repeat(16) as ActorId, counter: 1 }, hlc: 1, supersedes: [], version });
  checkRights(PATTERNS.commitAll, { table: 'favorites', row, deltas: [delta] }, RIGHTS);
}

it('denies a message that it does not know', () => {
  expect(() => checkRights('store.later', { table: 'favorites', row: 'ann' }, RIGHTS)).toThrow('may not send');
});

it("keeps an application's deltas within the limits of the storage", () => {
  commit({});
  const long = 'x'.repeat(2_000);
  for (const wrong of [{ row: long }, { row: ['ann'] }, { item: long }, { position: long }, { position: '' }, { bytes: 9_000 }])
    expect(() => commit(wrong)).toThrow(/must|invalid/);
});
