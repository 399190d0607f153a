import { SeededRandom, SimClock } from '@app/time';
import { beforeEach, describe, expect, it } from 'vitest';
import type { WriteBatch } from '../../core/codec/log-record.js';
import type { Disk } from '../../ports/disk.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { CommitLog } from './commit-log.js';
import { listSegments, replayLog } from './log-recovery.js';

describe('the commit log', () => {
  let clock: SimClock;
  let disk: SimDisk;
  let mount: Disk;
  let log: CommitLog;
  let events: string[];

  function openLog(segmentBytes = 1_000_000, groupBytes = 1000): void {
    log = new CommitLog({
      disk: mount,
      segments: [],
      durableLsn: 0,
      segmentBytes,
      groupBytes,
      periodicSyncMs: 10_000,
      after: (delayMs, task) => clock.after(delayMs, task),
      wallMs: () => clock.wallMs(),
      atIterationEnd: (task) => void clock.after(0, task),
      onDurable: (mutations) => events.push(`durable ${mutations.map(({ key }) => Buffer.from(key).toString()).join()}`),
      onFailure: ({ code }) => events.push(`failed ${code}`),
    });
  }
  const batch = (key: string, bytes = 1): WriteBatch => [{ key: Buffer.from(key), value: Buffer.alloc(bytes) }];
  const append = (key: string, bytes?: number) =>
    log.append(batch(key, bytes), (error) => events.push(`${key} ${error === undefined ? 'settled' : 'refused'}`));

  beforeEach(() => {
    clock = new SimClock();
    disk = new SimDisk(clock, new SeededRandom(1));
    mount = disk.mount();
    events = [];
    openLog();
  });

  it('writes the batches of one turn as one group, and those that arrive during the write as the next', () => {
    append('a');
    append('b');
    clock.advance(0.1); // in flight
    append('c');
    append('d');
    clock.advance(10);
    expect(events).toEqual(['durable a,b', 'a settled', 'b settled', 'durable c,d', 'c settled', 'd settled']);
    expect(log).toMatchObject({ syncs: 2, durableLsn: 4, pendingBatches: 0 });
  });

  it('keeps one group in flight, so that a power cut tears at most one', () => {
    disk.stall();
    for (let i = 0; i < 20; i++) {
      append(`k${i}`, 200);
      clock.advance(1);
    }
    expect(log.pendingBatches).toBe(20);
    disk.powerLoss();
    const again = disk.mount();
    const segments = listSegments(again);
    const replay = replayLog(again, segments, 0, () => {});
    expect(replay.durableLsn).toBeLessThanOrEqual(1);
  });

  it('fills groups up to their limit, in order', () => {
    for (let i = 0; i < 20; i++) append(`k${i}`, 300);
    clock.advance(100);
    expect(events.filter((event) => event.startsWith('durable'))).toHaveLength(5);
    expect(events.filter((event) => event.endsWith('settled'))).toEqual(Array.from({ length: 20 }, (_, i) => `k${i} settled`));
  });

  it('lets batches that need no sync collect, but delays neither full groups nor batches that need one', () => {
    const appendPeriodic = (key: string, bytes?: number) =>
      log.append(batch(key, bytes), () => events.push(`${key} settled`), 'periodic');
    appendPeriodic('a');
    clock.advance(1);
    appendPeriodic('b');
    clock.advance(1);
    appendPeriodic('c');
    clock.advance(1);
    expect(events).toEqual(['durable a', 'a settled']);
    clock.advance(5);
    expect(events.slice(2)).toEqual(['durable b,c', 'b settled', 'c settled']);
    appendPeriodic('full', 1000);
    append('waits');
    clock.advance(2);
    expect(events.slice(5)).toEqual(['durable full', 'full settled', 'durable waits', 'waits settled']);
  });

  it('closes a full segment and never touches it again', () => {
    openLog(600);
    const closed = new Map<string, string>();
    for (let i = 0; i < 30; i++) {
      append(`k${i}`, 100);
      clock.advance(5);
      const segments = listSegments(mount);
      for (const { name } of segments.slice(0, -1)) {
        const content = Buffer.from(mount.read(name)).toString('hex');
        expect(closed.get(name) ?? content).toBe(content);
        closed.set(name, content);
      }
    }
    expect(closed.size).toBeGreaterThan(4);
    expect(log.sizeBytes).toBe(listSegments(mount).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  });

  it('trims segments that hold nothing after an LSN, but never the last one', () => {
    openLog(600);
    for (let i = 0; i < 20; i++) {
      append(`k${i}`, 100);
      clock.advance(5);
    }
    const before = listSegments(mount);
    const keepFrom = before[2]!;
    log.trim(keepFrom.firstLsn - 2);
    clock.advance(5);
    expect(listSegments(mount)[0]).toEqual(before[1]);
    log.trim(keepFrom.firstLsn - 1);
    clock.advance(5);
    expect(listSegments(mount)[0]).toEqual(keepFrom);
    log.trim(1_000_000);
    clock.advance(5);
    expect(listSegments(mount)).toEqual(before.slice(-1));
  });

  it('[S10] starts a new segment with each checkpoint, so that everything before it can be trimmed', () => {
    for (const key of ['a', 'b']) {
      append(key);
      clock.advance(5);
    }
    log.endSegment();
    append('c');
    clock.advance(5);
    expect(listSegments(mount).map(({ firstLsn }) => firstLsn)).toEqual([1, 3]);
    log.trim(2);
    clock.advance(5);
    expect(listSegments(mount).map(({ firstLsn }) => firstLsn)).toEqual([3]);
  });

  it('keeps a segment open while something in it is not synced', () => {
    log.append(batch('a'), () => {}, 'periodic');
    clock.advance(5);
    expect(log).toMatchObject({ settledLsn: 1, durableLsn: 0 });
    log.endSegment();
    append('b');
    clock.advance(5);
    expect(listSegments(mount)).toHaveLength(1);
  });

  it('fails the batches that are queued while no group is in flight', () => {
    append('a');
    log.fail(new Error('a checkpoint could not be synced'));
    clock.advance(10);
    expect(events).toEqual(['failed STORE_FAILED', 'a refused']);
  });

  it('fails for good at the first failed sync: what is in flight, what is queued, and what comes later', () => {
    append('a');
    clock.advance(0.1);
    append('b');
    disk.failSyncs(new Error('EIO'));
    clock.advance(10);
    disk.failSyncs(null);
    append('c');
    expect(events).toEqual(['failed STORE_FAILED', 'a refused', 'b refused']);
    clock.advance(10);
    expect(events.at(-1)).toBe('c refused');
    expect(log.durableLsn).toBe(0);
  });

  it('waits on a full disk, and no torn group is taken for a good one', () => {
    append('a', 100);
    clock.advance(10);
    disk.limitTo(300);
    append('b', 500);
    clock.advance(10);
    expect(events.at(-1)).toBe('a settled');
    disk.crash();
    disk.limitTo(Infinity);
    const again = disk.mount();
    expect(replayLog(again, listSegments(again), 0, () => {})).toMatchObject({ durableLsn: 1, tornBytes: expect.any(Number) });
  });

  it.each([0, 10, 100, 300])('[S16] continues in order once a disk that was full at byte %i has room', (capacityBytes) => {
    disk.limitTo(capacityBytes);
    for (const key of 'abc') {
      append(key, 150);
      clock.advance(500);
    }
    expect(events).not.toContain('b settled');
    disk.limitTo(Infinity);
    clock.advance(200);
    expect(events.filter((event) => !event.startsWith('durable'))).toEqual(['a settled', 'b settled', 'c settled']);
    disk.powerLoss();
    const again = disk.mount();
    expect(replayLog(again, listSegments(again), 0, () => {})).toMatchObject({ durableLsn: 3, tornBytes: 0 });
  });

  it('[S16] writes again whatever a sync without space has left in doubt', () => {
    const noSpace = Object.assign(new Error('no space left'), { code: 'ENOSPC' });
    for (let seed = 0; seed < 300; seed++) {
      const random = new SeededRandom(seed);
      disk = new SimDisk((clock = new SimClock()), random);
      mount = disk.mount();
      openLog(random.pick([200, 1_000_000]));
      const keys = Array.from({ length: 12 }, (_, at) => `k${at}`);
      for (const key of keys) {
        log.append(batch(key), (error) => expect(error).toBeUndefined(), random.pick(['commit', 'periodic', 'periodic']));
        clock.advance(random.pick([0, 0.1, 10]));
        disk.failSyncs(random.pick([null, null, noSpace]));
        disk.limitTo(random.pick([0, Infinity, Infinity, Infinity]));
        if (random.below(3) === 0) log.whenSynced(() => {});
        clock.advance(random.pick([0, 1, 150, 10_000]));
      }
      disk.failSyncs(null);
      disk.limitTo(Infinity);
      clock.advance(11_000);
      expect(disk.names().flatMap((name) => disk.file(name).doubtful)).toEqual([]);
      disk.powerLoss();
      const again = disk.mount();
      const replayed: string[] = [];
      replayLog(again, listSegments(again), 0, (mutations) =>
        replayed.push(...mutations.map(({ key }) => Buffer.from(key).toString())),
      );
      expect(replayed, `seed ${seed}`).toEqual(keys);
    }
  });

  it('[S16] does not wait for space in order to stop', () => {
    disk.fill();
    append('a');
    clock.advance(10);
    log.drain(() => events.push('drained'));
    clock.advance(200);
    expect(events).toEqual(['failed STORE_FAILED', 'a refused', 'drained']);
  });

  it('reports when nothing is pending any more', () => {
    let drained = 0;
    log.drain(() => drained++);
    expect(drained).toBe(1);
    append('a');
    log.drain(() => drained++);
    expect(drained).toBe(1);
    clock.advance(10);
    expect(drained).toBe(2);
  });
});
