/** Runs the small bench's comparison with an earlier release. It rotates, because building that release takes half a minute. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { whyNoCounters } from '../../bench/system-counters.js';
import { lacks } from '../support/capability.js';
import { whyNoRelease } from '../support/former-release.js';

const RUN_MAX_MS = 300_000;
const program = path.resolve(import.meta.dirname, '../../dist/apps/bench/run.js');

const compare = (environment: NodeJS.ProcessEnv = {}) =>
  promisify(execFile)(process.execPath, [program, '--small', '--only', 'release'], {
    env: { ...process.env, ...environment },
    timeout: RUN_MAX_MS,
  });

describe.skipIf(whyNoCounters() !== null)('the comparison with release 8aafa1c', () => {
  it.skipIf(lacks('release', whyNoRelease('8aafa1c')))(
    'measures the CPU and the startup times of both builds',
    async () => {
      const { stdout } = await compare();
      const rows = stdout.split('\n').map((line) => line.slice('| '.length).split(' | '));
      for (const what of [
        'CPU us per request',
        'in the gateway',
        'in the store nodes',
        'start of a gateway, s',
        'start of a cluster, s',
      ]) {
        const [, rounds, former, current] = rows.find(([first]) => first === what) ?? [];
        for (const value of [rounds, former, current]) expect(Number(value), what).toBeGreaterThan(0);
      }
      expect(stdout).toMatch(/\| CPU per mixed request, relative to release 8aafa1c \| at most 1\.1 \| \d+\.\d\d/);
    },
    RUN_MAX_MS + 10_000,
  );

  it('is skipped with a reason if the git history lacks the release', async () => {
    const { stderr } = await compare({ GIT_DIR: import.meta.dirname, TRIPTYCH_REQUIRE: '' });
    expect(stderr).toContain('skipped: release is missing: git cannot read commit 8aafa1c');
  });
});
