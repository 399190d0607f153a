import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Ballast } from '@app/files';
import { SimClock } from '@app/time';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchStorage } from './storage-watch.js';

function watched() {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'triptych-ballast-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const engine = { state: 'open' as 'open' | 'failed', failure: null as Error | null, isFull: false };
  const ports = {
    engine,
    clock: new SimClock(),
    log: { fatal: vi.fn<() => void>() },
    die: vi.fn<() => void>(),
    headroomBytes: vi.fn<() => number>(() => 1e9),
  };
  const ballast = new Ballast(directory);
  const ballastMib = (): number => fs.statSync(path.join(directory, 'ballast')).size / 2 ** 20;
  return { ...ports, ballastMib, fill: vi.spyOn(ballast, 'fill'), stop: watchStorage({ ...ports, ballast }) };
}

it('a full disk costs ballast, but not the part for a restart, and never the process', async () => {
  const { engine, clock, die, headroomBytes, fill, ballastMib, stop } = watched();
  const mibAfter = async (ms: number): Promise<number> => {
    clock.advance(ms);
    await fill.mock.results.at(-1)!.value;
    return ballastMib();
  };
  expect(await mibAfter(11_000)).toBe(16);
  headroomBytes.mockReturnValue(-1);
  expect(await mibAfter(5_000)).toBe(16);
  engine.isFull = true;
  expect([await mibAfter(1_000), await mibAfter(60_000)]).toEqual([8, 4]);
  engine.isFull = false;
  headroomBytes.mockReturnValue(1e6);
  expect(await mibAfter(60_000)).toBe(4);
  headroomBytes.mockReturnValue(1e9);
  expect(await mibAfter(1_000)).toBe(16);
  engine.isFull = true;
  stop();
  expect([ballastMib(), die.mock.calls]).toEqual([8, []]);
});

it.each([
  ['an unreadable table ends the process', { code: 'STORE_RECORD_CORRUPT' }, 1],
  ['a table that rejects a write ends the process', { code: 'STORE_FAILED', cause: { code: 'STORE_RECORD_CORRUPT' } }, 1],
  ['a failing disk is left to an operator', { code: 'STORE_FAILED', cause: { code: 'EIO' } }, 0],
])('%s', (_, failure, exitCount) => {
  const { engine, clock, log, die } = watched();
  Object.assign(engine, { state: 'failed', failure });
  clock.advance(60_000);
  expect(log.fatal).toHaveBeenCalledOnce();
  expect(die).toHaveBeenCalledTimes(exitCount);
});
