import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePortBlock } from '@app/local-cluster';
import { triptych } from '../testing/triptych.js';

it('status --wait uses a credential that the host writes while the command waits', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-status-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [host, port] = [path.join(directory, 'host'), await freePortBlock('127.0.0.1', 6)];
  const environment = { TRIPTYCH_SEEDS: `127.0.0.1:${port}`, TRIPTYCH_CLUSTER_DIR: path.join(host, 'cluster') };
  expect((await triptych(['status'], environment)).errors).toEqual([expect.stringContaining('needs a credential')]);

  const waiting = triptych(['status', '--wait', '3s'], environment);
  const flags = ['--no-auth', '--zone=a', '--advertise=127.0.0.1', `--port=${port}`, `--data=${host}`];
  expect((await triptych(['init', ...flags])).code).toBe(0);
  // Nothing serves the host, so the command fails at its next step.
  expect((await waiting).errors.at(-1)).toContain('no store node responds');
}, 20_000);
