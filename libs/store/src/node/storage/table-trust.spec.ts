/** Tests tables that appear intact after a crash but are not. engine-crash-contract.ts covers the remaining cases. */
import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it, vi } from 'vitest';
import type { Durability } from '../../ports/storage-engine.js';
import { END, put, START, textOf } from '../../testing/engine-use.js';
import { openMemoryEngine, type OpenedMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryTables } from '../../testing/memory-table.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { IDENTITY_FILE } from './data-directory.js';

const EIO = Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });

class Machine {
  readonly clock = new SimClock();
  readonly disk: SimDisk;
  readonly keys: string[] = [];
  opened: OpenedMemoryEngine;

  constructor(
    seed = 1,
    private readonly durability: Durability = 'commit',
  ) {
    this.disk = new SimDisk(this.clock, new SeededRandom(seed));
    this.opened = this.open();
    this.write(40);
  }

  open(): OpenedMemoryEngine {
    const settings = { cutsTail: this.durability === 'periodic' };
    return (this.opened = openMemoryEngine({ disk: this.disk, clusterId: 'c', nodeId: 'n', settings }));
  }

  write(count: number): void {
    for (let i = 0; i < count; i++) {
      this.keys.push(`key${1000 + this.keys.length}`);
      this.opened.engine.write([put(this.keys.at(-1)!, 'v'.repeat(100))], () => {}, this.durability);
      this.clock.advance(10);
    }
  }

  /** Kills any running process, starts another one, and checks that it has every record. */
  restart(): string {
    this.disk.crash();
    const { engine, recovery } = this.open();
    const found: unknown[] = [];
    engine.scan({ start: START, end: END }, (key) => void found.push(textOf(key)));
    expect(found).toEqual(this.keys);
    return `${recovery.method}: ${recovery.reason}`;
  }
}

describe('the table after a crash', () => {
  it.each<[string, (machine: Machine) => void, RegExp]>([
    ['a power loss', ({ disk }) => disk.powerLoss(), /machine restarted/],
    ['a volume was detached by force', ({ disk }) => disk.powerLoss('volume'), /remounted/],
    ['a replaced file', ({ disk }) => disk.cache.createTable(), /replaced or changed/],
    ['a failed write-back', ({ disk }) => disk.cache.failWriteBack(), /EIO/],
    [
      'a failed write-back that a clean stop has reported',
      ({ disk, opened, clock }) => {
        disk.cache.failWriteBack();
        const settled = vi.fn<(error?: Error) => void>();
        opened.engine.close(settled);
        clock.advance(100);
        expect(settled).toHaveBeenCalledWith(expect.objectContaining({ code: 'EIO' }));
      },
      /sync failed/,
    ],
    [
      'a failed write-back that was reported to a process just before it was killed',
      ({ disk, opened }) => {
        disk.cache.failWriteBack();
        opened.engine.close(() => {});
      },
      /while it was syncing/,
    ],
    [
      'the same, on a disk that does not accept a new identity file',
      ({ disk, opened }) => {
        disk.cache.failWriteBack();
        disk.failSyncs(EIO);
        opened.engine.close(() => {});
        disk.crash();
        disk.failSyncs(null);
      },
      /storage failure/,
    ],
    [
      'a run of an earlier release, which knows only the old fields of the identity file',
      ({ disk }) => {
        const { bytes, length } = disk.file(IDENTITY_FILE);
        const { table: _, ...known } = JSON.parse(textOf(bytes.subarray(0, length))!);
        disk.replace(IDENTITY_FILE, Buffer.from(JSON.stringify(known)));
        disk.cache.table!.isTorn = true;
      },
      /earlier release/,
    ],
  ])('[S15] is rebuilt after %s', (_, harm, reason) => {
    const machine = new Machine();
    harm(machine);
    expect(machine.restart()).toMatch(new RegExp(`^checkpoint: .*${reason.source}`));
    machine.write(3);
    expect(machine.restart()).toMatch(/^log-tail/);
  });

  it('[S15] is always rebuilt on a system that cannot identify its page cache', () => {
    const machine = new Machine();
    machine.disk.cache.isIdentified = false;
    expect([machine.restart(), machine.restart()]).toEqual(
      Array(2).fill(expect.stringMatching(/^checkpoint: .*cannot be verified/)),
    );
  });

  it.each(['openAfterCrash', 'create'] as const)('[S15] is rebuilt if the previous start was killed in %s', (method) => {
    const machine = new Machine();
    if (method === 'create') machine.disk.cache.failWriteBack();
    machine.disk.crash();
    // The process ends after the call, and nothing that it does later reaches the disk.
    const killed = vi.spyOn(MemoryTables.prototype, method).mockImplementation(() => {
      machine.disk.crash();
      throw new Error('killed');
    });
    const create = vi.spyOn(MemoryTables.prototype, 'create').mockImplementation(() => {
      throw new Error('killed');
    });
    expect(() => machine.open()).toThrow('killed');
    for (const spy of [killed, create]) spy.mockRestore();
    expect(machine.restart()).toMatch(/^checkpoint: .*did not complete its recovery/);
  });

  it('[S15] is reused after any number of crashes that are more than 20 minutes apart', () => {
    const machine = new Machine();
    for (let crash = 0; crash < 8; crash++) {
      machine.clock.advance(21 * 60_000);
      expect(machine.restart()).toMatch(/^log-tail/);
    }
  });

  it('[S15] is not reused if the log ends before what a checkpoint holds', () => {
    const machine = new Machine();
    const { disk, clock, opened } = machine;
    opened.engine.takeCheckpoint();
    clock.advance(100);
    disk.crash();
    const last = disk.names().findLast((name) => name.startsWith('log-'))!;
    disk.flipBit(last, disk.file(last).length - 1);
    expect(disk.cache.table!.lsn).toBeLessThan(40);
    expect(machine.restart()).toMatch(/^checkpoint: .*ends before batch 40/);
  });

  it.each(['commit', 'periodic'] as const)('[F12] shows only %s batches that survive a later power loss', (durability) => {
    for (let seed = 1; seed <= 10; seed++) {
      const machine = new Machine(seed, durability);
      const { disk } = machine;
      // The kernel reports a failed sync to the process, which is killed before it can react.
      const log = disk.names().find((name) => name.startsWith('log-'))!;
      disk.failSyncs(EIO);
      const discard = vi.spyOn(machine.opened.tables, 'discard').mockImplementation(() => disk.crash());
      machine.write(1);
      machine.clock.advance(10_000);
      expect([discard.mock.calls.length, disk.file(log).doubtful.length]).toEqual([1, 1]);
      disk.failSyncs(null);
      expect(machine.restart()).toMatch(/^log-tail/);
      disk.powerLoss();
      expect(machine.restart()).toMatch(/^checkpoint/);
    }
  });

  it.each([null, EIO])('[F12] keeps the log for a checkpoint that the crash left unsynced (next sync: %s)', (syncError) => {
    for (let seed = 1; seed <= 5; seed++) {
      const machine = new Machine(seed);
      const { disk, clock } = machine;
      const checkpoint = (): void => {
        machine.write(3);
        machine.opened.engine.takeCheckpoint();
        clock.advance(100);
      };
      checkpoint();
      const sync = disk.syncOperation.bind(disk);
      const syncs = vi.spyOn(disk, 'syncOperation');
      const syncCheckpointsIn = (durationMs: number, error?: Error) =>
        syncs.mockImplementation((name, settled) =>
          name.startsWith('checkpoint-') ? { durationMs, run: () => error, settled } : sync(name, settled),
        );
      syncCheckpointsIn(60_000);
      checkpoint();
      expect(machine.restart()).toMatch(/^log-tail/);
      if (syncError === null) syncs.mockRestore();
      else syncCheckpointsIn(1, syncError);
      disk.limitTo(1_000_000); // no room for a third checkpoint
      checkpoint();
      expect(disk.names().filter((name) => name.startsWith('checkpoint-'))).toHaveLength(syncError === null ? 1 : 2);
      disk.powerLoss();
      expect(machine.restart()).toMatch(/^checkpoint/);
    }
  });

  it('[S15] does not rewrite the durable part of the last segment', () => {
    const machine = new Machine();
    const replace = vi.spyOn(machine.disk, 'replace');
    machine.restart();
    const [, bytes, durableBytes] = replace.mock.calls.find(([name]) => name.startsWith('log-'))!;
    expect(bytes.length - durableBytes!).toBeLessThan(bytes.length / 4);
  });
});
