import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mainThreadMs, ticksIfAsleep } from './process-state.js';

const POLL = { timeout: 30_000 };

/** Starts a shell with an awkward name. The script prints a line when it is ready. */
async function shell(script: string): Promise<number> {
  const child = spawn('bash', ['-c', `printf 'a) R (b' > /proc/$$/comm; ${script}`], { detached: true });
  onTestFinished(() => void process.kill(-child.pid!, 'SIGKILL'));
  await once(child.stdout, 'data');
  return child.pid!;
}

describe.runIf(process.platform === 'linux')('a process', () => {
  it('has ticks if it is blocked', async () => {
    const pid = await shell('echo; read');
    await expect.poll(() => ticksIfAsleep(pid), POLL).toBeGreaterThanOrEqual(0);
  });

  it('accumulates time on its main thread in a busy loop', async () => {
    const pid = await shell('echo; while :; do :; done');
    await expect.poll(() => mainThreadMs(pid), POLL).toBeGreaterThanOrEqual(50);
  });

  it.each([
    ['is running', 'echo; while :; do :; done'],
    ['waits for a child', '(echo; read); true'],
  ])('has no ticks if it %s, until it is stopped', async (_, script) => {
    const pid = await shell(script);
    expect(Array.from({ length: 10 }, () => ticksIfAsleep(pid))).toEqual(Array(10).fill(null));
    process.kill(pid, 'SIGSTOP');
    await expect.poll(() => ticksIfAsleep(pid), POLL).toBeGreaterThanOrEqual(0);
  });
});

it('a process whose state cannot be read has no ticks', () => expect(ticksIfAsleep(-1)).toBeNull());
