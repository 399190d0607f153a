import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { warmUp } from './warm-up.js';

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
