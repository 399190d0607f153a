import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { triptych } from '../testing/triptych.js';

it('says what a directory lacks before it starts a cluster', async () => {
  const project = mkdtempSync(path.join(tmpdir(), 'triptych-dev-'));
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(project);
  onTestFinished(() => {
    cwd.mockRestore();
    rmSync(project, { recursive: true });
  });
  const failure = (code: number, text: string): object => ({ code, lines: [], errors: [expect.stringContaining(text)] });
  expect(await triptych(['dev', '--port', '0'])).toEqual(failure(1, 'has no nest-cli.json'));
  writeFileSync(path.join(project, 'nest-cli.json'), '{}');
  expect(await triptych(['dev', '--port', '0'])).toEqual(failure(1, 'run npm install'));
  writeFileSync(path.join(project, '.pnp.cjs'), '');
  expect(await triptych(['dev', '--port', '0'])).toEqual(failure(1, 'nodeLinker node-modules'));
  expect(await triptych(['start', '--port', '0', '--gateway', 'dist/main.js'])).toEqual(
    failure(2, 'build the application first'),
  );
});
