import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { isStarvedOfCpu, warmUp } from './warm-up.js';

const log = { info: vi.fn<() => void>(), warn: vi.fn<() => void>() };
const NEVER_ABORTED = new AbortController().signal;
let temporary: string;
beforeEach(() => {
  temporary = mkdtempSync(path.join(tmpdir(), 'triptych-spec-'));
  vi.stubEnv('TMPDIR', temporary);
  vi.clearAllMocks();
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(temporary, { recursive: true });
});

it('a store node warms up on a scratch cluster and leaves no files behind', { timeout: 60_000 }, async () => {
  await warmUp(path.join(temporary, 'data'), log, NEVER_ABORTED, { rounds: 20, timeoutMs: 50_000 });
  expect(log.info.mock.calls).toMatchObject([[{ adds: 20, lists: 20 }, 'warmed up']]);
  expect(readdirSync(temporary)).toEqual([]);
});

it('a signal ends the warm-up early', { timeout: 60_000 }, async () => {
  await warmUp(path.join(temporary, 'data'), log, AbortSignal.abort(), { rounds: 20, timeoutMs: 50_000 });
  expect(log.info.mock.calls).toMatchObject([[{ adds: 0 }, 'warmed up']]);
  expect(readdirSync(temporary)).toEqual([]);
});

it('without a temporary directory it says so and starts cold', async () => {
  vi.stubEnv('TMPDIR', path.join(temporary, 'missing'));
  await warmUp(path.join(temporary, 'data'), log, NEVER_ABORTED);
  expect(log.warn.mock.calls).toMatchObject([
    [{ reason: expect.stringContaining('ENOENT') }, expect.stringContaining('could not warm up')],
  ]);
});

it('a process is starved only if the kernel says that it has hardly run', () => {
  const unreadable = (): string => {
    throw new Error('ENOENT');
  };
  const readers = [() => '700 20000 5\n', () => '700 3000 5\n', () => '0 0 0\n', () => '', unreadable];
  expect(readers.map((read) => isStarvedOfCpu(read))).toEqual([true, false, false, false, false]);
});
