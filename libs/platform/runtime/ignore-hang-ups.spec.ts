import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** Sends SIGHUP to a process that has run `setUp`, and returns how it ended. Signals arrive in order, so SIGTERM comes last. */
function endOf(setUp: string): string | null {
  const program = `
    const { ignoreHangUps } = await import('${new URL('stop-signals.ts', import.meta.url).href}');
    ignoreHangUps();
    ignoreHangUps();
    ${setUp};
    process.once('SIGUSR2', () => process.kill(process.pid, 'SIGTERM'));
    process.kill(process.pid, 'SIGHUP');
    process.kill(process.pid, 'SIGUSR2');
    setInterval(() => {}, 1000);`;
  return spawnSync(process.execPath, ['--input-type=module', '-e', program]).signal;
}

it('a server survives SIGHUP, unless its application raises the signal again in order to exit', () => {
  expect(endOf('')).toBe('SIGTERM');
  expect(endOf(`process.once('SIGHUP', () => process.kill(process.pid, 'SIGHUP'))`)).toBe('SIGHUP');
});
