/** Runs `triptych start` as a process, and checks what it prints, how it exits, and what it leaves behind. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { readClusterFile, type ProcessRecord } from '@app/cluster-admin';
import { nodeVersionProblem, STOP_SIGNALS } from '@app/runtime';
import { triptych } from '../testing/triptych.js';
import {
  buildPrograms,
  runProgram,
  type BuiltPrograms,
  type RunningProgram,
} from '../../../../libs/local-cluster/src/testing/built-programs.js';
import { eventually, isAlive, processState } from '../../../../libs/local-cluster/src/testing/condition.js';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

let programs: BuiltPrograms;
beforeAll(() => {
  programs = buildPrograms();
});
afterAll(() => programs.remove());

let turn = 0;
let directory: string;
const running: RunningProgram[] = [];
beforeEach(() => {
  turn += 1;
  directory = path.join(programs.directory, `data-${turn}`);
});
afterEach(async () => {
  for (const { child, ended } of running.splice(0)) {
    child.kill('SIGKILL');
    await ended;
  }
});

const SMALL = ['--zones', '1', '--nodes-per-zone', '1', '--port', '0', '--console', 'off'];
function start(settings: NodeJS.ProcessEnv = {}, words: readonly string[] = SMALL): RunningProgram {
  const program = runProgram(programs, ['start', ...words, '--data', directory], settings);
  running.push(program);
  return program;
}
async function started(settings: NodeJS.ProcessEnv = {}, words: readonly string[] = SMALL) {
  const program = start(settings, words);
  await program.says('ready');
  const record = readClusterFile(directory);
  return { ...program, processes: record?.processes ?? [], pids: record?.processes.flatMap(({ pid }) => pid ?? []) ?? [] };
}
/** Runs a command in this process, which is much faster than loading the bundle. */
async function cli(...args: string[]) {
  const listeners = STOP_SIGNALS.flatMap((signal) => process.listeners(signal));
  const { code, lines, errors } = await triptych([...args, '--data', directory], {}, programs.directory);
  // `start` leaves its signal handlers behind, because its process normally exits.
  for (const signal of STOP_SIGNALS)
    for (const one of process.listeners(signal)) if (!listeners.includes(one)) process.off(signal, one);
  return { code, out: lines, err: errors };
}
/** Returns the exit code and error output of a start that fails. */
async function rejected(args: readonly string[] = SMALL) {
  const { code, err } = await cli('start', ...args);
  return { code, err };
}
const noneLeft = (pids: readonly number[]) => eventually(`none of ${pids.join(', ')} is left`, () => !pids.some(isAlive));
const urlOf = (processes: readonly ProcessRecord[], role: string, index = 0) => {
  const found = processes.filter((candidate) => candidate.role === role)[index];
  return `http://${found?.host}:${found?.port}`;
};

describe('triptych start', () => {
  it('prints what runs where, the URLs, three commands to try, and ready; then serves requests and commands', async () => {
    const { out, processes, err } = await started({ STUB_REAL_PROXY: 'on' }, [
      '--zones',
      '3',
      '--nodes-per-zone',
      '2',
      '--port',
      '0',
    ]);
    const [robin, a, b, c] = [urlOf(processes, 'round-robin'), ...[0, 1, 2].map((index) => urlOf(processes, 'gateway', index))];
    const lines = out();
    expect(err()).toEqual([]);
    for (const { name, role, zone, pid, port } of processes) {
      expect(lines).toContainEqual(
        expect.stringMatching(new RegExp(`^${name} +${role} +${zone ?? '-'} +${pid} +${port} +(\\d+|-)$`)),
      );
    }
    expect(processes).toHaveLength(10);
    // The first URL is the one to open.
    expect(lines.find((line) => line.includes('http://'))).toMatch(/^TV +http:\/\/127\.0\.0\.1:\d+\/tv$/);
    expect(lines).toContain(`Gateways        ${a}  ${b}  ${c}`);
    expect(lines).toContain(`Round robin     ${robin}`);
    expect(lines).toContain(`API docs        ${a}/docs`);
    expect(lines.filter((line) => line.startsWith('  curl'))).toEqual([
      `  curl -X PUT ${a}/v1/users/ann/favorites/inception-2010`,
      `  curl ${b}/v1/users/ann/favorites`,
      `  curl ${robin}/v1/users/ann/favorites`,
    ]);
    expect(lines.at(-1)).toBe('ready');

    const served = new Set<string | null>();
    for (const _ of [1, 2, 3]) served.add((await fetch(robin)).headers.get('served-by'));
    expect(served).toEqual(new Set(['gateway-a', 'gateway-b', 'gateway-c']));

    const status = await cli('status');
    expect(status).toMatchObject({ code: 0, err: [] });
    expect(status.out).toHaveLength(15);
    expect(status.out.at(-3)).toMatch(/^TV http:\/\/127\.0\.0\.1:\d+\/tv$/);
    expect(status.out.at(-2)).toMatch(/^console http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{43}$/);
    expect(status.out.at(-1)).toBe('verdict: survives the loss of any zone');
    expect(await cli('process', 'kill', 'a1')).toEqual({ code: 0, out: ['a1  killed'], err: [] });
    expect(processes.filter(({ pid }) => !isAlive(pid!)).map(({ name }) => name)).toEqual(['a1']);
  });

  it.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)(
    'stops in order on %s to its process group, and exits with 0',
    async (signal) => {
      const events = `${directory}.events`;
      const { pid, ended, pids, out } = await started({ STUB_EVENTS: events });
      // Signal the whole process group, as a terminal does on Ctrl-C and when it is closed.
      process.kill(-pid, signal);
      expect(await ended).toEqual({ code: 0, signal: null });
      expect(pids).toHaveLength(3);
      expect(pids.filter(isAlive)).toEqual([]);
      expect(readFileSync(events, 'utf8').trim().split('\n').slice(-2)).toEqual(['gateway-a stopped', 'a1 stopped']);
      expect(out().at(-1)).toBe('stopped');
      const record = readClusterFile(directory);
      expect(record?.supervisor).toBeNull();
      expect(record?.processes.map(({ exit }) => exit)).toEqual(Array(3).fill({ code: 0, signal: null }));
    },
  );

  it('stops everything in order even if nobody reads its output any more', async () => {
    const { child, ended } = await started();
    child.stdout?.destroy();
    child.kill('SIGHUP');
    expect(await ended).toEqual({ code: 0, signal: null });
    expect(readClusterFile(directory)?.processes.map(({ exit }) => exit)).toEqual(Array(3).fill({ code: 0, signal: null }));
  });

  it('treats two signals of one Ctrl-C as one, and kills everything on a second Ctrl-C', async () => {
    const { child, ended, pids, says } = await started({ STUB_STUBBORN: 'a1' });
    child.kill('SIGINT');
    // Send a different signal, because the system merges two pending signals of the same kind.
    child.kill('SIGTERM');
    await eventually('only the one that ignores SIGTERM is left', () => pids.filter(isAlive).length === 1);
    await says('Stopping ... press Ctrl-C again to kill all processes.');
    const heardMs = performance.now();
    await eventually('more than half a second has passed', () => performance.now() - heardMs > 600);
    child.kill('SIGINT');
    expect(await ended).toEqual({ code: 0, signal: null });
    expect(readClusterFile(directory)?.processes.map(({ exit }) => exit?.signal ?? exit?.code)).toEqual([0, 0, 'SIGKILL']);
    expect(pids.filter(isAlive)).toEqual([]);
  });

  it('exits with 0 if it is stopped before it is ready', async () => {
    const program = start({ STUB_SILENT: 'gateway-a' });
    const pids = await eventually('a gateway starts', () => {
      const record = readClusterFile(directory);
      return (
        record?.processes.some(({ name, state }) => name === 'gateway-a' && state === 'starting') &&
        record.processes.flatMap(({ pid }) => pid ?? [])
      );
    });
    program.child.kill('SIGINT');
    expect(await program.ended).toEqual({ code: 0, signal: null });
    expect(program.err()).toEqual([]);
    expect(pids.filter(isAlive)).toEqual([]);
  });

  it('leaves no child behind after a SIGKILL, not even one that is paused or ignores signals', async () => {
    const { child, ended, pids, processes } = await started({ STUB_STUBBORN: 'gateway-a' });
    const paused = processes.find(({ name }) => name === 'a1')?.pid ?? 0;
    process.kill(paused, 'SIGSTOP');
    await eventually('a1 is paused', () => processState(paused) === 'T');
    child.kill('SIGKILL');
    expect((await ended).signal).toBe('SIGKILL');
    expect(await noneLeft(pids)).toBe(true);
    const noCluster = [expect.stringMatching(/^triptych: no cluster is running in /)];
    expect(await cli('status')).toEqual({ code: 1, out: [], err: noCluster });
    // The cluster can be started again in the same directory, although cluster.json says that it is running.
    expect((await started()).pids).toHaveLength(3);
  });

  it('leaves no child behind even if the guard is killed too: running ones exit, and the next start kills the rest', async () => {
    const { child, ended, pids, processes, pid } = await started();
    const paused = processes.find(({ name }) => name === 'a1')?.pid ?? 0;
    process.kill(paused, 'SIGSTOP');
    await eventually('a1 is paused', () => processState(paused) === 'T');
    // Pause the supervisor first, so that it cannot start another guard.
    process.kill(pid, 'SIGSTOP');
    await eventually('the supervisor is stopped', () => processState(pid) === 'T');
    for (const guard of guardsOf(pid)) process.kill(guard, 'SIGKILL');
    child.kill('SIGKILL');
    await ended;
    expect(await noneLeft(pids.filter((candidate) => candidate !== paused))).toBe(true);
    expect(isAlive(paused)).toBe(true);
    const again = await started();
    expect(isAlive(paused)).toBe(false);
    expect(again.out()).toContain('killed a1, which an earlier run had left behind');
  });

  it('starts another guard if its guard is killed', async () => {
    const { child, ended, pids, processes, pid } = await started({ STUB_STUBBORN: 'a1' });
    const [guard = 0] = guardsOf(pid);
    process.kill(guard, 'SIGKILL');
    await eventually('there is another guard', () => guardsOf(pid).some((candidate) => candidate !== guard));
    process.kill(processes.find(({ name }) => name === 'a1')?.pid ?? 0, 'SIGSTOP');
    child.kill('SIGKILL');
    await ended;
    expect(await noneLeft(pids)).toBe(true);
  });

  it('reports a child that fails in one line, with exit code 1', async () => {
    const line = /^triptych: a1 exited with code 3 during the start \(asked to fail\); see \S+\/a1\/log$/;
    const { ended, err } = start({ STUB_FAILS: 'a1' });
    expect({ code: (await ended).code, err: err() }).toEqual({ code: 1, err: [expect.stringMatching(line)] });
  });

  it('reports in one line that a directory or port is in use, that the layout differs, or that it is not a directory', async () => {
    const { processes, child, ended, pid } = await started();
    expect(await rejected()).toEqual({
      code: 1,
      err: [
        `triptych: ${directory} is in use by a running cluster (supervisor pid ${pid}): stop the cluster, or choose another directory with --data`,
      ],
    });
    const port = String(processes[0]?.port);
    directory += '-other';
    expect(await rejected(['--zones', '1', '--nodes-per-zone', '1', '--port', port])).toEqual({
      code: 1,
      err: [expect.stringMatching(`^triptych: port ${port} \\(for round-robin\\) is in use; `)],
    });
    directory = directory.replace('-other', '');
    child.kill('SIGTERM');
    await ended;
    expect(await rejected(['--zones', '2', '--port', '0'])).toEqual({
      code: 1,
      err: [expect.stringContaining('contains a cluster with --zones 1 --nodes-per-zone 1, not 2 and 1')],
    });
    directory = path.join(programs.directory, 'package.json');
    expect(await rejected()).toEqual({ code: 1, err: [expect.stringContaining('cannot be used as a data directory: ')] });
  });

  it.each([
    [
      '25.9.0',
      'a cluster needs Node 26 or newer, but this is Node 25.9.0: use npx triptych start, which installs a suitable version',
    ],
    ['26.0.0', null],
    ['26.10.0', null],
  ])('under Node %s: %s', (version, problem) => {
    expect(nodeVersionProblem(version)).toBe(problem);
  });
});

/** Returns the pids of a supervisor's orphan guards, which are the shells among its children. */
function guardsOf(pid: number): number[] {
  const lines = execFileSync('ps', ['-e', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).split('\n');
  return lines.flatMap((line) => {
    const [own, parent, ...words] = line.trim().split(/\s+/);
    return Number(parent) === pid && words.includes('triptych-guard') ? [Number(own)] : [];
  });
}
