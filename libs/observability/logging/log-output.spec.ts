/** Runs the output in a real process. Node loads the file itself, because it has only syntax that Node can strip. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { lacksLinuxFile } from '../../../test/support/capability.js';

const lineOf = (number: number): string => `${number} ${'é'.repeat(500)}\n`;

/** The process logs `count` lines, and sends the number that it has dropped. It exits when it gets a message. */
async function logger(count: number, stdout: 'pipe' | number) {
  const program = `
    const { logOutput } = await import('${new URL('log-output.ts', import.meta.url).href}');
    for (let number = 0; number < ${count}; number++) {
      if (number === 1) (await import('node:child_process')).spawnSync('true', { stdio: 'inherit' });
      logOutput.write(number + ' ' + 'é'.repeat(500) + '\\n');
    }
    process.on('message', () => process.exit(0)).send(logOutput.droppedCount);`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: ['ignore', stdout, 'ignore', 'ipc'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [droppedCount] = (await once(child, 'message')) as [number];
  return { child, droppedCount };
}

it('a stuck reader costs lines instead of blocking the process, and gets whole lines once it resumes', async () => {
  const { child, droppedCount } = await logger(5_000, 'pipe');
  expect(droppedCount).toBeGreaterThan(0);
  const expected = Array.from({ length: 5_000 - droppedCount }, (_, number) => lineOf(number)).join('');
  let received = '';
  child.stdout!.setEncoding('utf8').on('data', (chunk: string) => (received += chunk));
  await expect.poll(() => received.length, { timeout: 60_000 }).toBe(expected.length);
  expect(received === expected).toBe(true);
});

it('a process exits although its reader is stuck', async () => {
  const { child } = await logger(5_000, 'pipe');
  child.send('exit');
  expect(await once(child, 'exit')).toEqual([0, null]);
});

it('a reader that keeps up gets every line', async () => {
  const { child, droppedCount } = await logger(3, 'pipe');
  child.send('exit');
  expect([droppedCount, await text(child.stdout!)]).toEqual([0, [0, 1, 2].map(lineOf).join('')]);
});

it.skipIf(lacksLinuxFile('/dev/full'))('a full disk costs lines, and nothing else', async () => {
  const full = openSync('/dev/full', 'w');
  onTestFinished(() => closeSync(full));
  expect((await logger(3, full)).droppedCount).toBe(3);
});
