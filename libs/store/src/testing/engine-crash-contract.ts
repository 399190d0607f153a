/**
 * Contract tests for recovery from a process crash. They cover when the table is reused, and when it is rebuilt although the page
 * cache has survived. [S..] ids refer to SPEC.md.
 */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { EngineSettings } from '../node/storage/log-engine.js';
import { bytesOf, drop, type EngineBench, EngineUse, put } from './engine-use.js';

const SMALL: Partial<EngineSettings> = { segmentBytes: 2048, groupBytes: 512, checkpoint: { minLogBytes: Infinity } };
const rebuiltBecause = (reason: RegExp) => ({ method: 'checkpoint', reason: expect.stringMatching(reason) });

export function describeCrashRecovery(name: string, makeBench: () => EngineBench): void {
  describe(`recovery from a process crash: ${name}`, () => {
    let use: EngineUse;
    beforeEach(() => void (use = new EngineUse(makeBench())));
    afterEach(() => use.bench.dispose());

    const restart = async (settings?: Partial<EngineSettings>) => {
      await use.bench.crash();
      return use.reopen(settings);
    };
    /** Writes a batch that is too large for the table's buffer. */
    const writeThrough = () => use.write(...Array.from({ length: 20 }, (_, i) => drop(`absent${i}`)));

    it('[S15] replays only the batches that the table lacks, which include the buffered ones', async () => {
      await use.close();
      use.reopen(SMALL);
      for (let i = 0; i < 40; i++) await use.write(put(`k${i + 100}`, 'v'.repeat(100)));
      await writeThrough();
      await use.write(put('a', '1'));
      await use.write(drop('k100'));
      const content = use.scan();
      expect(await restart(SMALL)).toMatchObject({ method: 'log-tail', cleanStop: false, durableLsn: 43, replayedBatches: 2 });
      expect(use.scan()).toEqual(content);
      expect(await restart(SMALL)).toMatchObject({ method: 'log-tail', durableLsn: 43, replayedBatches: 0 });
      await use.write(put('z', '3'));
      use.bench.kill();
      expect(use.reopen(SMALL)).toMatchObject({ method: 'checkpoint', replayedBatches: 44 });
      expect(use.scan()).toEqual([...content, 'z=3']);
    });

    it('[S15] reuses a table that was rebuilt from a checkpoint, without reading the checkpoint again', async () => {
      await use.write(put('a', '1'));
      use.engine.takeCheckpoint();
      await use.bench.until(() => use.engine.stats().checkpoints === 1);
      await use.write(put('b', '2'));
      use.bench.kill();
      expect(use.reopen()).toMatchObject({ method: 'checkpoint', replayedBatches: 1 });
      const [checkpoint] = use.checkpointFiles();
      use.bench.overwrite(checkpoint!, Buffer.from(use.bench.read(checkpoint!)).fill(0, 0, 30));
      expect(await restart()).toMatchObject({ method: 'log-tail', durableLsn: 2, replayedBatches: 0 });
      expect(use.scan()).toEqual(['a=1', 'b=2']);
    });

    it('[S15] cuts off a torn tail, so that the log can be replayed later', async () => {
      await writeThrough();
      await use.write(put('a', '1'));
      await use.write(put('b', '2'));
      await use.bench.crash();
      const [segment] = use.logFiles();
      use.bench.overwrite(segment!, use.bench.read(segment!).subarray(0, -3));
      const recovery = use.reopen();
      expect([recovery.method, recovery.durableLsn, recovery.tornBytes > 0]).toEqual(['log-tail', 2, true]);
      await use.write(put('c', '3'));
      use.bench.kill();
      expect(use.reopen()).toMatchObject({ method: 'checkpoint', durableLsn: 3, tornBytes: 0 });
      expect(use.scan()).toEqual(['a=1', 'c=3']);
    });

    it('[S15] rebuilds a table that is ahead of the log, and still reports the torn tail', async () => {
      await use.write(put('a', '1'));
      await use.write(put('b', '2'), ...Array.from({ length: 20 }, (_, i) => drop(`absent${i}`)));
      await use.bench.crash();
      const [segment] = use.logFiles();
      use.bench.overwrite(segment!, use.bench.read(segment!).subarray(0, -3));
      const recovery = use.reopen();
      expect(recovery).toMatchObject({ ...rebuiltBecause(/ends before batch 2/), durableLsn: 1 });
      expect([recovery.tornBytes > 0, use.scan()]).toEqual([true, ['a=1']]);
    });

    it('[S15] rebuilds the table after a storage failure', async () => {
      await use.write(put('a', '1'));
      use.bench.failSyncs();
      await expect(use.write(put('b', 'unknown'))).rejects.toMatchObject({ code: 'STORE_FAILED' });
      expect(use.read('a')).toBe('1');
      expect(await restart()).toMatchObject(rebuiltBecause(/storage failure/));
      expect(use.read('a')).toBe('1');
    });

    it.each([
      { key: 'row', isRead: true, reason: /found a damaged record/ },
      { key: '\0membership', isRead: false, reason: /needed at startup/ },
    ])('[S15] rebuilds a table with a damaged record: $reason', async ({ key, isRead, reason }) => {
      await use.write(put(key, 'about to rot'));
      await writeThrough();
      use.bench.rot(bytesOf(key), bytesOf('about to rot'));
      if (isRead) use.scan();
      expect(await restart()).toMatchObject(rebuiltBecause(reason));
      expect(use.read(key)).toBe('about to rot');
    });

    it('[S15] rebuilds the table at the fourth crash in quick succession, and then reuses the new one', async () => {
      await use.write(put('a', '1'));
      const methods = [];
      for (let crash = 0; crash < 5; crash++) methods.push((await restart()).method);
      expect(methods).toEqual(['log-tail', 'log-tail', 'log-tail', 'checkpoint', 'log-tail']);
    });

    it('[S15] rebuilds the table of a copied directory', async () => {
      await use.write(put('a', '1'));
      await use.bench.crash();
      use.bench.copy();
      expect(use.reopen()).toMatchObject(rebuiltBecause(/copy/));
    });
  });
}
