import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { PlannedProcess } from '@app/cluster-admin';
import { eventually } from '../testing/condition.js';
import { useSpareCpu } from './spare-cpu.js';
import { Supervisor } from './supervisor.js';

const niceOf = (pid: number) => Number(/nice (-?\d+)/.exec(readFileSync(`/proc/${pid}/autogroup`, 'utf8'))![1]);

/** Returns a cluster in which a1 runs. Once started, b1 waits for `listen`. */
async function twoZones() {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-spare-cpu-'));
  const [entry, gate] = [path.join(directory, 'main.cjs'), path.join(directory, 'gate')];
  writeFileSync(
    entry,
    `setInterval(() => require('node:fs').existsSync(process.env.GATE) && process.send({ type: 'listening' }), 10);`,
  );
  const supervisor = new Supervisor({ startTimeoutMs: 50_000, stopTimeoutMs: 1_000, onChange() {}, warn() {} });
  onTestFinished(() => supervisor.close().finally(() => rmSync(directory, { recursive: true })));
  const add = (zone: string, GATE: string) =>
    supervisor.add({ name: `${zone}1`, role: 'store', zone: `zone-${zone}` } as PlannedProcess, {
      entry,
      environment: { GATE, TRIPTYCH_FAULTS: 'on' },
      logFile: path.join(directory, 'log'),
    });
  await add('a', entry).start(50_000);
  return { supervisor, child: add('b', gate), listen: () => writeFileSync(gate, '') };
}

describe.skipIf(!existsSync('/proc/self/autogroup'))('a process that starts beside serving ones', { timeout: 60_000 }, () => {
  it('has the lowest priority until it listens', async () => {
    const { supervisor, child, listen } = await twoZones();
    const started = supervisor.act('start', 'b1');
    await eventually('b1 yields', () => child.alive && niceOf(child.record.pid!) === 19);
    expect(child.state).toBe('starting');
    listen();
    expect(await started).toEqual([{ name: 'b1', done: true, text: 'started' }]);
    // This waits for less than the longest yield.
    await eventually('b1 has its priority again', () => niceOf(child.record.pid!) === 0);
  });

  it('keeps its priority if quorums need it', async () => {
    const { supervisor, child, listen } = await twoZones();
    const yielding = vi.spyOn(child, 'yieldCpuUntil');
    await supervisor.act('kill', 'a1');
    listen();
    await supervisor.act('start', 'b1');
    expect(yielding).not.toHaveBeenCalled();
  });

  it('regains its priority if another zone fails', async () => {
    const { supervisor, child } = await twoZones();
    void supervisor.act('start', 'b1');
    await eventually('b1 yields', () => child.alive && niceOf(child.record.pid!) === 19);
    await supervisor.act('kill', 'a1');
    await eventually('b1 has its priority again', () => niceOf(child.record.pid!) === 0);
    expect(child.state).toBe('starting');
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
