/**
 * Notices when a core of this machine stands still, as when a hypervisor withholds it. The stall monitor sees only longer pauses.
 * Each core has a thread with real-time priority, which the product cannot delay. Needs root and Python.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import type { Period } from '../stall-monitor.js';

const PROGRAM = `
import os, sys, threading, time
def watch(core):
    os.sched_setaffinity(0, {core})
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(2))
    before = time.time()
    while True:
        time.sleep(0.005)
        now = time.time()
        if 1000 * (now - before) - 5 > float(sys.argv[1]): print(round(1000 * before), round(1000 * now), flush=True)
        before = now
for core in os.sched_getaffinity(0): threading.Thread(target=watch, args=[core], daemon=True).start()
print(flush=True)
sys.stdin.read()`;

/** Returns a list that receives each pause of more than `minMs`, until the test ends. It stays empty if the priority is denied. */
export async function watchCores(minMs: number): Promise<readonly Period[]> {
  const child = spawn('python3', ['-c', PROGRAM, String(minMs)], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.stdin.end());
  const pauses: Period[] = [];
  const lines = createInterface(child.stdout).on('line', (line) => {
    const [fromMs, toMs] = line.split(' ').map(Number);
    if (toMs !== undefined) pauses.push({ fromMs: fromMs!, toMs });
  });
  await once(lines, 'line');
  return pauses;
}
