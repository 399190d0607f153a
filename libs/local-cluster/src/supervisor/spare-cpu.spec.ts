import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { PlannedProcess } from '@app/cluster-admin';
import { eventually } from '../testing/condition.js';
import { useSpareCpu } from './spare-cpu.js';
import { Supervisor } from './supervisor.js';

const niceOf = (pid: number) => Number(/nice (-?\d+)/.exec(readFileSync(`/proc/${pid}/autogroup`, 'utf8'))![1]);

describe.skipIf(!existsSync('/proc/self/autogroup'))('a process that starts beside serving ones', { timeout: 60_000 }, () => {
  it('has the lowest priority until it listens', async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-spare-cpu-'));
    const [entry, gate] = [path.join(directory, 'main.cjs'), path.join(directory, 'gate')];
    writeFileSync(
      entry,
      `setInterval(() => require('node:fs').existsSync(process.env.GATE) && process.send({ type: 'listening' }), 10);`,
    );
    const supervisor = new Supervisor({ startTimeoutMs: 50_000, stopTimeoutMs: 1_000, onChange() {}, warn() {} });
    onTestFinished(() => supervisor.close().finally(() => rmSync(directory, { recursive: true })));
    const launch = { entry, environment: { GATE: gate, TRIPTYCH_FAULTS: 'on' }, logFile: path.join(directory, 'log') };
    const child = supervisor.add({ name: 'b1', role: 'store', zone: 'zone-b' } as PlannedProcess, launch);

    const started = supervisor.act('start', 'b1');
    await eventually('b1 yields', () => child.alive && niceOf(child.record.pid!) === 19);
    expect(child.state).toBe('starting');
    writeFileSync(gate, '');
    expect(await started).toEqual([{ name: 'b1', done: true, text: 'started' }]);
    // This waits for less than the longest yield.
    await eventually('b1 has its priority again', () => niceOf(child.record.pid!) === 0);
  });

  it('regains its priority if the start takes too long', async () => {
    const child = spawn('cat', { detached: true });
    onTestFinished(() => void child.kill());
    await eventually('the priority is lowered', () =>
      writeFile(`/proc/${child.pid}/autogroup`, '5').then(
        () => true,
        () => false,
      ),
    );
    await useSpareCpu(child.pid!, new AbortController().signal, 1);
    expect(niceOf(child.pid!)).toBe(0);
  });
});
