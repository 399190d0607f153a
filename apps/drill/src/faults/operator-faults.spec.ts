/** The operator's faults, with real commands. test/system/drill/drill.long-spec.ts covers signals and the guard. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { carryOutScript } from '../script/carry-out-script.js';
import { checkScript } from '../script/check-script.js';
import { type Command, type DrillScript, readScript, withoutArguments } from '../script/drill-script.js';
import { FaultInjector } from './fault-injector.js';
import { watchFault } from './fault-watch.js';
import { timetableOf } from './operator-faults.js';
import { runCommand } from './run-command.js';
import { UndoList } from './undo-list.js';

const LONG = { timeoutMs: 60_000 };
const SLOW = { timeout: 60_000 };
const SECRET = 'hunter2-hunter2';

let log: string;
const cleanUps: (() => void)[] = [];
beforeEach(() => void (log = path.join(mkdtempSync(path.join(tmpdir(), 'triptych-exec-')), 'log')));
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
  rmSync(path.dirname(log), { recursive: true });
  vi.unstubAllEnvs();
});

/** In the script, $0 is the log file. */
const sh = (script: string, ...args: Command): Command => ['sh', '-c', script, log, ...args];
const logged = (): string[] => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []);
const parse = (script: object): DrillScript => readScript(Buffer.from(JSON.stringify(script)), 'mine.json');
const scriptOf = (fault: object): DrillScript => parse({ name: 'mine', durationS: 30, steps: [{ atS: 10, forS: 8, fault }] });

function scene(fields: object) {
  const { fault } = scriptOf({ kind: 'exec', zone: 'b', recoverS: 0, ...fields }).steps[0]!;
  const warnings: string[] = [];
  const undoList = new UndoList(devNull, (text) => warnings.push(text));
  const interruption = new AbortController();
  const injector = new FaultInjector(
    null,
    [],
    undoList,
    () => {},
    interruption.signal,
    async () => [],
  );
  cleanUps.push(() => (injector.close(), undoList.close()));
  return { begin: () => injector.begin(fault), injector, undoList, interruption, warnings };
}

describe('a command', SLOW, () => {
  it('gets its arguments unchanged, without a shell', async () => {
    vi.stubEnv('MINE', 'a "b"');
    const args = ['$HOME; echo *', '`id`', 'é x'];
    expect(await runCommand(sh('printf "%s\\n" "$@" > "$0"', ...args, { env: 'MINE' }), LONG)).toBeNull();
    expect(logged()).toEqual([...args, 'a "b"']);
  });

  it('that fails is reported with the end of its output, without secrets or control characters', async () => {
    vi.stubEnv('MINE', 'pin');
    vi.stubEnv('CLOUD_SECRET', SECRET);
    const script = 'seq 100000; printf "\\033[31m$1 $CLOUD_SECRET\\a\\n"; exit 7';
    const { reason, output } = (await runCommand(sh(script, { env: 'MINE' }), LONG))!;
    const lines = output.split('\n').slice(1);
    expect([reason, lines.length, lines.at(-1)]).toEqual(['sh exited with code 7', 20, '    | *** *** ']);
  });

  it('is ended at its timeout, even if it ignores SIGTERM', async () => {
    const failure = await runCommand(sh('trap "" TERM; sleep 600'), { timeoutMs: 200 });
    expect(failure?.reason).toBe('sh did not finish within 0.2 s');
  });

  it('may leave a process in the background', async () => {
    expect(await runCommand(sh('sleep 600 & echo $! > "$0"'), LONG)).toBeNull();
    expect(process.kill(Number(logged()[0]))).toBe(true);
  });

  it('that cannot be started is a failure', async () =>
    expect((await runCommand([log], LONG))?.reason).toMatch(/could not be started \(ENOENT\)$/));
});

describe('an exec fault', SLOW, () => {
  const undo = (): Command => sh('echo undo >> "$0"');

  it('affects its zone, and is undone once', async () => {
    const { begin, injector, undoList } = scene({ run: sh('echo run >> "$0"'), undo: undo() });
    await injector.end(await begin());
    await undoList.undoAll();
    expect([logged(), injector.spans[0]!.harmedZones, injector.notRecovered]).toEqual([['run', 'undo'], ['b'], []]);
  });

  it('is undone if its command fails halfway', async () => {
    const { begin, undoList, warnings } = scene({ run: sh('echo half >> "$0"; echo no route >&2; exit 255'), undo: undo() });
    await expect(begin()).rejects.toThrow('could not start the fault (b has a scripted fault): sh exited with code 255');
    expect(await undoList.undoAll()).toEqual([]);
    expect([logged(), warnings]).toEqual([['half', 'undo'], [expect.stringContaining('| no route')]]);
  });

  it("stops the command's children before the undo, if the drill is interrupted", async () => {
    const child = '(trap \'echo stopped >> "$0"; exit\' TERM; echo started >> "$0"; while :; do sleep 0.05; done) & wait';
    const { begin, undoList, interruption } = scene({ run: sh(child), undo: undo() });
    const beginning = begin();
    await expect.poll(logged, SLOW).toEqual(['started']);
    interruption.abort(new Error('Ctrl-C'));
    await expect(beginning).rejects.toThrow('Ctrl-C');
    await undoList.undoAll();
    expect(logged()).toEqual(['started', 'stopped', 'undo']);
  });

  it('stops the children of a failed command before the undo', async () => {
    const child = '(trap \'echo stopped >> "$0"; exit\' TERM; echo started >> "$0"; while [ -e "$0" ]; do sleep 0.05; done) &';
    const { begin, undoList } = scene({ run: sh(`${child} until [ -s "$0" ]; do sleep 0.05; done; exit 1`), undo: undo() });
    await expect(begin()).rejects.toThrow('exited with code 1');
    await undoList.undoAll();
    expect(logged()).toEqual(['started', 'stopped', 'undo']);
  });

  it('overlaps another step only if the script says so, however long its command takes', async () => {
    const { injector, interruption } = scene({ run: ['true'], undo: ['true'] });
    const step = (zone: string, atS: number, forS: number) => {
      const commands = { run: sh(`sleep 0.1; echo cut ${zone} >> "$0"`), undo: sh(`echo heal ${zone} >> "$0"`) };
      return { atS, forS, fault: { kind: 'exec', zone, recoverS: 0, timeoutS: 60, ...commands } as const };
    };
    const steps = [step('c', 0.009, 0), step('b', 0.001, 0.008), step('a', 0, 0)];
    const script = { name: 'mine', about: '', warmUpS: 0, durationS: 2, steps };
    const tested = { cluster: null, processes: [], zones: [], gateways: [], access: {}, isBalanced: false };
    const { signal } = interruption;
    await carryOutScript(script, injector, signal, signal, (fault) => watchFault(fault, tested, undefined, signal));
    expect(logged()).toEqual(['cut a', 'heal a', 'cut b', 'heal b', 'cut c', 'heal c']);
  });

  it('retries its undo, and the next step waits for that', async () => {
    const { begin, injector } = scene({ run: ['true'], undo: sh('echo undo >> "$0"; [ $(wc -l < "$0") -gt 1 ]') });
    void injector.end(await begin());
    await injector.untilSafeToBegin();
    expect([logged(), injector.notRecovered]).toEqual([['undo', 'undo'], []]);
  });

  it('whose undo keeps failing shows the command to run by hand, and allows no further step', async () => {
    vi.stubEnv('MINE', SECRET);
    const { begin, injector, undoList, warnings } = scene({ run: ['true'], undo: ['false', "it's", { env: 'MINE' }] });
    await injector.end(await begin());
    expect(warnings.at(-1)).toMatch(/THE FAULT MAY STILL BE ACTIVE: b has[^]*\n +false 'it'\\''s' "\$MINE"$/);
    expect(injector.notRecovered).toEqual(['b has a scripted fault: the undo command failed: false exited with code 1']);
    expect(undoList.due.map(({ kind }) => kind)).toEqual(['exec']);
    await expect(injector.untilSafeToBegin()).rejects.toThrow(/this fault has not ended/);
  });
});

it('an external fault tells the operator when to start and end it, also after an interruption', async () => {
  const { begin, undoList, warnings } = scene({ kind: 'external', about: 'b is unplugged' });
  await begin();
  await undoList.undoAll();
  expect(warnings).toEqual(['>>> START THE FAULT NOW: b is unplugged', '>>> END THE FAULT NOW: b is unplugged']);
  expect(timetableOf(scriptOf({ kind: 'external', zone: 'b' }), 0)).toEqual([
    '>>> b has an external fault: start it at 00:00:10 UTC (in 10 s), and end it at 00:00:18 UTC (in 18 s)',
  ]);
});

describe('before the run', () => {
  const EXEC = { kind: 'exec', run: ['true'], undo: ['true'] };
  const check = (fault: object): DrillScript =>
    checkScript(scriptOf(fault), { zones: ['zone-a', 'zone-b'], processes: [], cluster: null });

  it.each(['b', 'B', 'zone-b'])('the zone %s gets its real name', (zone) =>
    expect(check({ ...EXEC, zone }).steps[0]!.fault).toMatchObject({ zone: 'zone-b' }),
  );

  it.each<[fault: object, message: RegExp]>([
    [{ ...EXEC, zone: 'd' }, /^steps\.0: unknown zone "d": expected one of zone-a, zone-b$/],
    [{ ...EXEC, undo: undefined }, /steps\.0\.fault\.undo: expected a program and its arguments/],
    [{ ...EXEC, run: 'ssh b reboot' }, /steps\.0\.fault\.run: .*no shell is used/],
    [{ ...EXEC, run: ['true', 60] }, /steps\.0\.fault\.run\.1: expected a string/],
    [{ ...EXEC, run: ['ssh b reboot'] }, /^steps\.0: run: no such program; put each argument in its own string$/],
    [{ ...EXEC, undo: ['no-such-program'] }, /^steps\.0: undo: no-such-program is not a program on the PATH$/],
    [{ ...EXEC, undo: ['true', { env: 'NO_SUCH_VARIABLE' }] }, /undo: the environment variable NO_SUCH_VARIABLE is not set/],
    [{ ...EXEC, probe: ['no-such-program'] }, /^steps\.0: probe: no-such-program is not a program on the PATH$/],
    [{ ...EXEC, expect: 'restart' }, /"expect": "restart" needs a zone or a target/],
    [{ ...EXEC, target: 'store' }, /the target "store" needs a zone/],
    [{ ...EXEC, target: 'b1' }, /a target that names a process needs --context/],
    [{ kind: 'service', service: 'rows' }, /expected delayMs, "fail": true, or both/],
    [{ kind: 'service', service: 'rows', fail: true }, /a service fault needs admin access/],
  ])('a mistake is rejected: %j', (fault, message) => expect(() => check(fault)).toThrow(message));

  it('a file that is not executable is rejected', () => {
    writeFileSync(log, '');
    expect(() => check({ ...EXEC, undo: [log] })).toThrow(/is not an executable file/);
  });

  it("a report's copy of a script has no arguments, and cannot be run by mistake", () => {
    const copy = withoutArguments(scriptOf({ ...EXEC, run: ['ssh', SECRET], probe: ['ssh', SECRET] }));
    expect(JSON.stringify(copy)).not.toContain(SECRET);
    expect(() => parse(copy)).toThrow(/use the original script/);
  });

  it.each(['kill-zone', 'freeze-zone', 'restart-zones'])('the recipe %s is a valid script', (name) =>
    expect(readScript(readFileSync(`deploy/drills/${name}.json`), name).name).toBe(name),
  );

  it.each(['nftables-over-ssh', 'kubernetes', 'aws-fis'])('the recipe %s is a valid script', async (name) => {
    const { steps } = readScript(readFileSync(`deploy/drills/${name}.json`), name);
    expect(steps[0]!.fault).toMatchObject({ run: expect.arrayContaining([`${name}.sh`, 'cut']) });
    expect(await runCommand(['sh', '-n', `deploy/drills/${name}.sh`], LONG)).toBeNull();
  });
});
