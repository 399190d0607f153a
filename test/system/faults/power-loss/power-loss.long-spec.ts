/** Real processes write to disks that can lose power, and are killed. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Recovery } from '../../../../libs/store/src/ports/storage-engine.js';
import { lacks } from '../../../support/capability.js';
import { buildAgainstRelease, FORMER_RELEASE, whyNoRelease } from '../../../support/former-release.js';
import { LoopMachine, whyNoLoop } from '../../../support/loop-machine.js';
import { buildWriter, Writer } from './writer-process.js';

const IDENTIFIES_CACHE = ['/proc/thread-self/io', '/sys/class/block', '/sys/fs/ext4'].every((name) => fs.existsSync(name));
/** A reason for a rebuild that a test cannot prevent. The kernel may evict a page at any time. */
const SYSTEM_REASON = IDENTIFIES_CACHE ? /evicted from the page cache/ : /cannot be verified on this/;

/** Returns the method that a recovery should have used, given the one that the test has prepared for. */
const methodFor = ({ reason }: Recovery, method: string | undefined) =>
  method === 'log-tail' && SYSTEM_REASON.test(reason) ? 'checkpoint' : method;
const rebuiltBecause = (reason: RegExp) => ({
  method: 'checkpoint',
  reason: expect.stringMatching(`${reason.source}|${SYSTEM_REASON.source}`),
});

/** Fills the file system, except for `freeBytes`. */
function fillAllBut(file: string, freeBytes: number): void {
  const chunk = Buffer.alloc(64 * 1024);
  try {
    for (;;) fs.appendFileSync(file, chunk);
  } catch {
    fs.truncateSync(file, fs.statSync(file).size - freeBytes);
  }
}

describe.skipIf(lacks('loop', whyNoLoop()))('storage on real disks that lose power', () => {
  let scratch: string;
  let program: string;
  let machines: LoopMachine[] = [];
  let writers: Writer[] = [];
  let names = 0;

  beforeAll(async () => {
    scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-power-'));
    program = await buildWriter(fs.mkdtempSync(path.join(scratch, 'program-')));
  });
  afterEach(async () => {
    for (const writer of writers) writer.kill();
    await Promise.all(writers.map((writer) => writer.ended()));
    for (const machine of machines) machine.unmount();
    machines = [];
    writers = [];
  });
  afterAll(() => fs.rmSync(scratch, { recursive: true, force: true }));

  const newMachine = () => machines[machines.push(new LoopMachine(scratch, `machine${names++}`)) - 1]!;
  const start = (machine: LoopMachine, honesty?: 'honest' | 'lying') =>
    writers[writers.push(new Writer(program, machine.data, honesty)) - 1]!;

  it('keep every acknowledged batch, whole and in order, through repeated power loss of all at once', async () => {
    for (let i = 0; i < 3; i++) newMachine();
    let acknowledged = machines.map(() => 0);
    let replayedBatches = 0;
    for (let round = 0; round < 7; round++) {
      const running = machines.map((machine) => start(machine));
      await Promise.all(running.map((writer) => writer.until(({ recovery }) => recovery !== undefined)));
      // Some rounds are short, so that a power loss also hits the traces of a recovery.
      const batches = round % 3 === 2 ? 1 : 300 + 150 * round;
      await Promise.all(running.map((writer, i) => writer.until((one) => one.acknowledged >= acknowledged[i]! + batches)));
      for (const writer of running) writer.kill();
      await Promise.all(running.map((writer) => writer.ended()));
      for (const [i, { lines, recovery }] of running.entries()) {
        expect(
          lines.filter((line) => line.opened === undefined),
          `machine ${i}, round ${round}`,
        ).toEqual([]);
        expect(recovery!.durableLsn).toBeGreaterThanOrEqual(acknowledged[i]!);
        expect(recovery!.cleanStop).toBe(false);
        const method = round === 0 ? 'none' : round === 4 ? 'log-tail' : 'checkpoint';
        expect(recovery!.method, recovery!.reason).toBe(methodFor(recovery!, method));
        replayedBatches += recovery!.replayedBatches;
      }
      acknowledged = running.map((writer) => writer.acknowledged);
      // In every fourth round only the processes die, and the page cache survives.
      if (round % 4 !== 3) for (const machine of machines) machine.losePower();
    }
    expect(replayedBatches).toBeGreaterThan(100);
    const last = machines.map((machine) => start(machine));
    await Promise.all(last.map((writer) => writer.until(({ recovery }) => recovery !== undefined)));
    for (const [i, { recovery, lines }] of last.entries()) {
      expect(recovery!.durableLsn).toBeGreaterThanOrEqual(acknowledged[i]!);
      expect(lines).toHaveLength(1);
    }
    for (const machine of machines)
      expect(
        fs.readdirSync(machine.data).some((name) => name.startsWith('checkpoint-')),
        'a checkpoint exists',
      ).toBe(true);
  });

  it('lose acknowledged batches if syncs do nothing, which shows that this test can fail', async () => {
    const machine = newMachine();
    const writer = start(machine, 'lying');
    await writer.until(({ acknowledged }) => acknowledged > 500);
    writer.kill();
    await writer.ended();
    machine.losePower();
    const again = start(machine);
    const outcome = await again
      .until(({ recovery }) => recovery !== undefined)
      .then(
        () => again.recovery!.durableLsn,
        () => -1, // refused as damaged: also lost, but noticed
      );
    expect(outcome).toBeLessThan(writer.acknowledged);
  });

  it('wait while the disk is full, serve reads, continue in place, and lose no acknowledged batch', async () => {
    const machine = newMachine();
    const filler = path.join(machine.mountPoint, 'filler');
    fillAllBut(filler, 512 * 1024);
    const writer = start(machine);
    const reports = () => writer.lines.filter(({ failed }) => failed !== undefined);
    await writer.until(() => reports().length > 0);
    const acknowledgedWhenFull = writer.acknowledged;
    fs.rmSync(filler);
    await writer.until(({ acknowledged }) => acknowledged > acknowledgedWhenFull + 200);
    for (const report of reports()) expect(report).toEqual({ failed: 'full', intact: true });
    writer.kill();
    await writer.ended();
    machine.losePower();
    fs.rmSync(filler, { force: true });
    await runOnce(machine.data, writer.acknowledged);
  });

  /** Runs a writer, which verifies every record, and ends it while it writes. No batch up to `acknowledged` may be missing. */
  async function runOnce(
    directory: string,
    acknowledged: number,
    { of = program, signal = 'SIGKILL' as NodeJS.Signals, batches = 200 } = {},
  ): Promise<Recovery & { readonly acknowledged: number }> {
    const writer = new Writer(of, directory);
    writers.push(writer);
    await writer.until(({ recovery }) => recovery !== undefined && writer.acknowledged >= recovery.durableLsn + batches);
    writer.kill(signal);
    await writer.ended();
    expect(writer.lines.filter(({ opened }) => opened === undefined)).toEqual([]);
    expect(writer.recovery!.durableLsn).toBeGreaterThanOrEqual(acknowledged);
    return { ...writer.recovery!, acknowledged: writer.acknowledged };
  }

  it('replay only the tail of the log after a kill, also through another mount point, as in a new container', async () => {
    const machine = newMachine();
    const bound = fs.mkdtempSync(path.join(scratch, 'bound-'));
    let last = await runOnce(machine.data, 0);
    const replays: number[] = [];
    for (const directory of [machine.data, bound, machine.data]) {
      execFileSync('mount', ['--bind', machine.data, bound]);
      last = await runOnce(directory, last.acknowledged, { batches: 500 }).finally(() => execFileSync('umount', ['-l', bound]));
      expect(last.method, last.reason).toBe(methodFor(last, 'log-tail'));
      if (last.method === 'log-tail') replays.push(last.replayedBatches);
    }
    expect(replays.length > 0, last.reason).toBe(IDENTIFIES_CACHE);
    expect(Math.max(...replays)).toBeLessThan(150);
    machine.losePower();
    expect(await runOnce(machine.data, last.acknowledged)).toMatchObject(rebuiltBecause(/remounted/));
  });

  it('rebuild a table that the kernel failed to write back', async () => {
    const small = fs.mkdtempSync(path.join(scratch, 'small-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=52m', 'tmpfs', small]);
    onTestFinished(() => void execFileSync('umount', ['-l', small]));
    const machine = new LoopMachine(small, 'failing');
    machines.push(machine);
    const { acknowledged } = await runOnce(machine.data, 0);
    machine.failWriteBack(path.join(machine.data, 'live.table'));
    expect(await runOnce(machine.data, acknowledged)).toMatchObject(rebuiltBecause(/EIO|ENOSPC/));
  });

  it('rebuild a table that has left the page cache, or that was overwritten with a copy', async () => {
    const { data, mountPoint } = newMachine();
    const [table, copy] = [path.join(data, 'live.table'), path.join(mountPoint, 'copy')];
    let last = await runOnce(data, 0);
    const rebuildsAfter = async (reason: RegExp, ...commands: [string, ...string[]][]): Promise<void> => {
      for (const [command, ...args] of commands) execFileSync(command, args);
      last = await runOnce(data, last.acknowledged);
      expect(last).toMatchObject(rebuiltBecause(reason));
    };
    await rebuildsAfter(
      /evicted from the page cache/,
      ['sync', table],
      ['dd', `if=${table}`, 'iflag=nocache', 'count=0', 'status=none'],
    );
    await rebuildsAfter(/replaced or changed/, ['cp', '-p', table, copy], ['cp', '-p', copy, table], ['rm', copy]);
    await rebuildsAfter(/replaced or changed/, ['cp', '-r', data, copy], ['cp', '-r', `${copy}/.`, data]);
  });

  it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))(
    `pass between release ${FORMER_RELEASE} and today's build in any order`,
    async () => {
      const former = await buildAgainstRelease(
        FORMER_RELEASE,
        path.join(scratch, 'release'),
        'test/system/faults/power-loss/writer.ts',
      );
      const { data } = newMachine();
      // T is today's build and R the release. A run in upper case is killed, and one in lower case stops cleanly. Every pair of
      // these four occurs. A fourth kill in a row would cause a rebuild.
      const runs = 'TTRtTtRTrRRrttrrT';
      let acknowledged = 0;
      for (const [index, run] of runs.split('').entries()) {
        const isToday = /t/i.test(run);
        const signal = /[TR]/.test(run) ? 'SIGKILL' : 'SIGTERM';
        const found = await runOnce(data, acknowledged, { of: isToday ? program : former, signal });
        const before = runs[index - 1] ?? 'new';
        const method = /[TR]/.test(before) ? 'log-tail' : 'none';
        expect([found.method, found.cleanStop], `${runs.slice(0, index + 1)}: ${found.reason}`).toEqual([
          methodFor(found, method),
          /[tr]/.test(before),
        ]);
        acknowledged = found.acknowledged;
      }
    },
  );
});
