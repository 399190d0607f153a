import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { availableParallelism, constants, setPriority, tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { ControlGroup } from '../../bench/control-group.js';
import { lacks } from './capability.js';
import { workersWitness } from './failed-requests.js';

/** Starts a process that uses a core for at most a minute, and returns its pid. */
function spin(): number {
  const child = spawn('bash', ['-c', 'while ((SECONDS < 60)); do :; done'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child.pid!;
}

it('the witness notices when it is paused, as it would be with the machine', async () => {
  const witness = await workersWitness();
  process.kill(witness.pid, 'SIGSTOP');
  await delay(200);
  const pausedMs = Date.now();
  await delay(200);
  process.kill(witness.pid, 'SIGCONT');
  expect(await witness.stallsIn({ fromMs: pausedMs, toMs: pausedMs })).toContainEqual(
    expect.objectContaining({ cause: 'timer' }),
  );
});

it.runIf(existsSync('/proc/self/schedstat'))(
  'the witness notices a process that waits for a core, but not one that is frozen or has lowered its priority',
  async () => {
    const witness = await workersWitness();
    const [frozen, yielding] = [spin(), spin()];
    process.kill(frozen, 'SIGSTOP');
    setPriority(yielding, constants.priority.PRIORITY_LOW);
    const fromMs = Date.now();
    const busy = Array.from({ length: 3 * availableParallelism() }, spin);
    const starved = async () =>
      (await witness.stallsIn({ fromMs, toMs: Date.now() })).flatMap((stall) =>
        stall.fromMs > fromMs + 200 ? stall.starved : [],
      );
    await expect.poll(starved, { timeout: 30_000 }).toContain(busy[0]);
    expect((await starved()).filter((pid) => pid === frozen || pid === yielding)).toEqual([]);
  },
);

it('the witness notices a disk that delays reads', async ({ skip }) => {
  let group: ControlGroup;
  try {
    group = ControlGroup.withReads('witness', tmpdir(), 1);
  } catch (error) {
    return skip(lacks('cgroups', (error as Error).message));
  }
  onTestFinished(() => group.remove());
  const witness = await workersWitness();
  group.add(witness.pid);
  const fromMs = Date.now();
  await expect
    .poll(() => witness.stallsIn({ fromMs, toMs: Date.now() }), { timeout: 30_000 })
    .toContainEqual(expect.objectContaining({ cause: 'read' }));
});
