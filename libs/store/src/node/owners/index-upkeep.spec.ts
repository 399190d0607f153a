import { expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import { tokenOf } from '../../core/ring/token.js';
import type { SettleSlice } from '../walk/table-walker.js';
import { IndexUpkeep, type IndexUpkeepPorts } from './index-upkeep.js';

const EMPTY_PAGE = { keys: [], batch: [], more: false };

/** An upkeep whose first sweep waits for its read. */
function sweeping() {
  const clock = new SimClock();
  const reads: SettleSlice<unknown>[] = [];
  const ports = {
    clock,
    lists: { hasIndexes: true, states: [{ name: 'user-sets/wishes', phase: 'ready' }] },
    walker: { byPrefix: (_slice: unknown, _read: unknown, settle: SettleSlice<unknown>) => (reads.push(settle), () => {}) },
    engine: { state: 'open' },
    scheduler: { isServing: false },
  } as unknown as IndexUpkeepPorts;
  const upkeep = new IndexUpkeep(ports);
  clock.advance(60_000);
  return { upkeep, clock, reads, lists: ports.lists };
}

it('a sweep that becomes due during another one follows it', () => {
  const { clock, reads, lists } = sweeping();
  lists.onWildcard(tokenOf('user-sets', 'ann:wishes'));
  clock.advance(60_000);
  reads[0]!(EMPTY_PAGE);
  expect(reads).toHaveLength(2);
});

it('a sweep is repeated until it succeeds', () => {
  const { clock, reads } = sweeping();
  reads[0]!(null, new TriptychError('STORE_RECORD_CORRUPT', 'planted'));
  clock.advance(1_000);
  reads[1]!(EMPTY_PAGE);
  clock.advance(120_000);
  expect(reads).toHaveLength(2);
});
