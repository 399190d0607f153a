import { expect, it } from 'vitest';
import { planCopy, type OfferedSegment } from './copy-plan.js';
import { missingFor } from './mark-coverage.js';

const MB = 1024 * 1024;
const segments = (...lsns: number[]): OfferedSegment[] =>
  lsns.map((firstLsn) => ({ name: `log-${firstLsn}`, firstLsn, sizeBytes: 16 * MB }));
const checkpoint = { name: 'checkpoint-25', lsn: 25, throughLsn: 26, sizeBytes: MB };

it('[B1] a chain begins with the newest checkpoint and the segment that has the next batch, and goes on from there', () => {
  const offer = { checkpoints: [checkpoint, { ...checkpoint, name: 'checkpoint-5', lsn: 5 }], segments: segments(1, 10, 20, 30) };
  expect(planCopy(null, offer)).toEqual({ beginsChain: true, names: ['checkpoint-25', 'log-20', 'log-30'] });
  expect(planCopy({ throughLsn: 19, markLsn: 19, sizeBytes: MB }, offer)).toEqual({
    beginsChain: false,
    names: ['log-20', 'log-30'],
  });
  expect(planCopy(null, { checkpoints: [], segments: segments(1, 10) })).toEqual({
    beginsChain: true,
    names: ['log-1', 'log-10'],
  });
});

it('[B1] begins anew after a gap or once the chain is far too long, and refuses files with a gap', () => {
  const offer = { checkpoints: [checkpoint], segments: segments(20, 30) };
  expect(planCopy({ throughLsn: 14, markLsn: 14, sizeBytes: MB }, offer)?.beginsChain).toBe(true);
  expect(planCopy({ throughLsn: 29, markLsn: 28, sizeBytes: 90 * MB }, offer)?.beginsChain).toBe(false);
  expect(planCopy({ throughLsn: 29, markLsn: 28, sizeBytes: 900 * MB }, offer)).toEqual({
    beginsChain: true,
    names: ['checkpoint-25', 'log-20', 'log-30'],
  });
  expect(planCopy({ throughLsn: 29, markLsn: 28, sizeBytes: MB, isOld: true }, offer)?.beginsChain).toBe(true);
  expect(planCopy({ throughLsn: 29, markLsn: 28, sizeBytes: MB, isOld: true }, { ...offer, checkpoints: [] })?.beginsChain).toBe(
    false,
  );
  // A new chain would start after the last mark, so the times between that mark and the next could not be restored.
  expect(planCopy({ throughLsn: 29, markLsn: 26, sizeBytes: 900 * MB }, offer)?.beginsChain).toBe(false);
  expect(planCopy(null, { checkpoints: [checkpoint], segments: segments(30) })).toBeNull();
  expect(planCopy(null, { checkpoints: [], segments: segments(10) })).toBeNull();
});

it('[B2] a mark counts if every acknowledged write has it on one of its replicas', () => {
  const sets = [{ nodes: ['a1', 'b1', 'c1'] }, { nodes: ['a2', 'b1', 'c2'] }] as never;
  const missing = (...marked: string[]) => missingFor(sets, new Set(marked));
  expect(missing('b1', 'c1', 'c2')).toBeNull();
  expect(missing('a1', 'a2', 'c1', 'c2')).toBeNull();
  expect(missing('a1', 'a2', 'b1')).toBeNull();
  expect(missing('a1', 'b1', 'c1', 'c2')).toBeNull();
  expect(missing('a1', 'b1', 'c1')).toEqual(['a2', 'c2']);
});
