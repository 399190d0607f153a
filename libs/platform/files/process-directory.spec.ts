import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const MODULE = JSON.stringify(new URL('./process-directory.ts', import.meta.url));
const PROGRAM = `console.log((await import(${MODULE})).processDirectory('k-')); process.stdin.resume();`;

it('a process removes its own directory and that of a killed process, but not that of a frozen one or an earlier release', async () => {
  const root = mkdtempSync(path.join(tmpdir(), 'owned-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  async function start() {
    const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], { env: { TMPDIR: root } });
    onTestFinished(() => void child.kill('SIGKILL'));
    return { child, name: path.basename(String(await once(child.stdout, 'data')).trim()) };
  }
  mkdirSync(path.join(root, 'k-former'));
  const [killed, frozen] = await Promise.all([start(), start()]);
  frozen.child.kill('SIGSTOP');
  killed.child.kill('SIGKILL');
  await once(killed.child, 'exit');
  const { child } = await start();
  child.stdin.end();
  await once(child, 'exit');
  expect(readdirSync(root).sort()).toEqual([frozen.name, 'k-former'].sort());
});
