import { SimClock } from '@app/time';
import { describe, expect, it, vi } from 'vitest';
import type { EngineSpace, EngineStats } from '../../ports/storage-engine.js';
import { DiskReserve, type NodeFiles, reserveOf } from './disk-reserve.js';

const MIB = 2 ** 20;
const files = (tableMib: number, reusableMib = 0): NodeFiles => ({
  tableBytes: tableMib * MIB,
  reusableBytes: reusableMib * MIB,
  checkpointBytes: 20 * MIB,
});

describe('[S17] the reserve', () => {
  it.each([
    [120, 'ok', 'ok'],
    [90, 'ok', 'low'],
    [67, 'low', 'low'],
    [65, 'low', 'reserve'],
    [57, 'reserve', 'spent'],
    [67, 'reserve', 'reserve'],
    [69, 'reserve', 'low'],
  ] as const)('with %i MiB free beside a table of 50 MiB, goes from %s to %s', (freeMib, before, level) => {
    expect(reserveOf({ freeBytes: freeMib * MIB, nodes: [files(50)] }, before).level).toBe(level);
  });

  it('has room for all workers to purge at once, and is not reached because they do', () => {
    const idle = reserveOf({ freeBytes: 200 * MIB, nodes: [files(10), files(90)] }, 'ok');
    const purging = reserveOf({ freeBytes: 110 * MIB, nodes: [files(10, 10), files(90, 80)] }, 'ok');
    expect([idle.reserveBytes, purging.headroomBytes]).toEqual([132 * MIB, idle.headroomBytes]);
  });
});

describe('[S17] a node with a table of 50 MiB', () => {
  function node(freeMib: number) {
    const clock = new SimClock();
    const disk = { freeMib, logMib: 0, removals: 0, failure: undefined as Error | undefined };
    const reclaims: string[] = [];
    const reclaim: EngineSpace['reclaim'] = (rewritesTable, settled) => {
      reclaims.push(rewritesTable ? 'table' : 'log');
      disk.logMib = 0;
      clock.after(500, () => settled(disk.failure));
    };
    const space = { spareBytes: 0, usedTableBytes: 50 * MIB, isCheckpointFailing: false, reclaim };
    const takeCheckpoint = vi.fn<() => void>();
    const reserve = new DiskReserve({
      engine: { state: 'open', stats: () => ({ logBytes: disk.logMib * MIB }) as EngineStats, takeCheckpoint },
      space,
      clock,
      scheduler: { watchLag: () => () => {} },
      measure: () => ({ freeBytes: disk.freeMib * MIB, nodes: [files(50)] }),
      removals: () => disk.removals,
      onLevel: () => {},
    });
    const reclaimsAfter = (change: Partial<typeof disk>, ms = 10_000): string[] => {
      Object.assign(disk, change);
      clock.advance(ms);
      return reclaims.splice(0);
    };
    return { reserve, space, takeCheckpoint, reclaimsAfter };
  }

  it('keeps its log for backups until adds are about to stop', () => {
    const { reserve, reclaimsAfter } = node(95);
    expect(reclaimsAfter({ logMib: 30, removals: 5 })).toEqual([]);
    expect([reclaimsAfter({ freeMib: 80 }), reserve.state.level]).toEqual([['log'], 'low']);
  });

  it('gives back the space of a large removal before it reaches the reserve', () => {
    const { space, reclaimsAfter } = node(95);
    space.usedTableBytes = 30 * MIB;
    expect(reclaimsAfter({}, 1_000)).toEqual(['table']);
  });

  it('at the reserve, rewrites the table after a start and after any removal, but not in vain', () => {
    const { reclaimsAfter } = node(60);
    expect(reclaimsAfter({}, 100_000)).toEqual(['table']);
    expect(reclaimsAfter({ removals: 1 }, 100_000)).toEqual(['table']);
  });

  it('repeats a failed reclaim slowly, unless more is removed', () => {
    const { reclaimsAfter } = node(5);
    expect(reclaimsAfter({ failure: new Error('no room') }, 40_000)).toHaveLength(2);
    expect(reclaimsAfter({ removals: 1 }, 1_000)).toHaveLength(1);
  });

  it('repeats a failed checkpoint when space returns', () => {
    const { space, takeCheckpoint, reclaimsAfter } = node(5);
    space.isCheckpointFailing = true;
    reclaimsAfter({ freeMib: 500 });
    expect(takeCheckpoint).toHaveBeenCalledOnce();
  });
});
