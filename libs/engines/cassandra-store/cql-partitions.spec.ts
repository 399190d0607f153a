import { of } from 'rxjs';
import { expect, it } from 'vitest';
import { type CqlCalls, CqlPartitions } from './cql-partitions.js';
import type { CqlOptions } from './cql-session.js';

it('lists are counted in pages of thousands, not one by one', () => {
  const asked: CqlOptions[] = [];
  const execute: CqlCalls['execute'] = (_, options) => (
    asked.push(options),
    of({ rows: [{ lists: 7n }], hasMore: false, coordinator: null, isHedged: false })
  );
  const counts: number[] = [];
  new CqlPartitions({ execute, batch: execute as never }, 'films')
    .count({ table: 'favorites', item: 'heat' }, { consistency: 'LOCAL_ONE', timeoutMs: 100 })
    .subscribe((count) => counts.push(count));
  expect([counts, asked]).toEqual([[7], [{ consistency: 'LOCAL_ONE', timeoutMs: 100, rowsMax: 5_000 }]]);
});
