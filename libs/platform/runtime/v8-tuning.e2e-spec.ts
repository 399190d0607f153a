/** V8 may rename or ignore its flags in any release, so these tests check their effect. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ABORTING_FLAGS, ABORTING_PROGRAM } from './testing/fast-api-abort.js';

const MODULE = `(await import(${JSON.stringify(new URL('./v8-tuning.ts', import.meta.url))}))`;
const TUNED = `${MODULE}.tuneV8()`;

const run = (program: string, flags: readonly string[]) =>
  spawnSync(process.execPath, [...flags, '--no-warnings', '--input-type=module', '-e', program], { encoding: 'utf8' });

function outputOf(program: string, flags: readonly string[]): string {
  const { stdout, stderr } = run(program, flags);
  expect(stderr).toBe('');
  return stdout;
}

it('a function of medium size is not compiled into its caller', () => {
  const program = `
    function callee(x) { ${'x = (x * 31 + 7) | 0; '.repeat(25)} return x; }
    function caller(x) { return callee(x) + 1; }
    %PrepareFunctionForOptimization(callee); %PrepareFunctionForOptimization(caller);
    caller(1); caller(2); %OptimizeFunctionOnNextCall(caller); caller(3);`;
  const isInlined = (beginning: string) =>
    /^Inlining .*callee.* into /m.test(
      outputOf(`${beginning}; ${program}`, ['--allow-natives-syntax', '--trace-turbo-inlining']),
    );
  expect([isInlined(''), isInlined(TUNED)]).toEqual([true, false]);
});

it('the heap has room to grow, even when V8 would keep it small', () => {
  const program = 'globalThis.held = Array.from({ length: 1_000_000 }, (_, index) => ({ index })); gc(); gc();';
  const growthOf = (beginning: string): number => {
    const output = outputOf(`${beginning}; ${program}`, ['--expose-gc', '--trace-gc-verbose', '--optimize-for-size']);
    const [, size, limit] = [...output.matchAll(/\[HeapController\] Limit: old size: (\d+) KB, new limit: (\d+) KB/g)].at(-1)!;
    return Number(limit) / Number(size);
  };
  expect(growthOf('')).toBeLessThan(2);
  expect(growthOf(TUNED)).toBeGreaterThanOrEqual(3);
});

it('without pretenuring, a new object is young even if all earlier objects of its allocation site have survived', () => {
  const program = `
    function create(index) { return { index }; }
    %PrepareFunctionForOptimization(create);
    const held = [];
    for (let round = 0; round < 10; round++) {
      for (let index = 0; index < 10_000; index++) held.push(create(index));
      gc({ type: 'minor' });
    }
    %OptimizeFunctionOnNextCall(create);
    console.log(%InYoungGeneration(create(0)));`;
  const flags = ['--allow-natives-syntax', '--expose-gc', '--max-semi-space-size=1'];
  const isYoung = (beginning: string): boolean => outputOf(`${beginning}; ${program}`, flags).trim() === 'true';
  expect([isYoung(''), isYoung(`${MODULE}.disablePretenuring()`)]).toEqual([false, true]);
});

it('a process survives a garbage collection that deoptimizes a function during a call into Node', () => {
  const survives = (beginning: string): boolean =>
    run(`${beginning}; ${ABORTING_PROGRAM}`, ABORTING_FLAGS).stdout.includes('survived\n');
  // Once a newer Node survives without the flag, `disableFastApiCalls` can be deleted.
  expect(['', `${MODULE}.disableFastApiCalls()`, TUNED].map(survives)).toEqual([false, true, true]);
});

it('buffers cause no full collection while the heap has room for them', () => {
  const program = `
    globalThis.held = Array.from({ length: 2_000_000 }, (_, index) => ({ index }));
    gc();
    globalThis.buffers = Array.from({ length: 100 }, () => Buffer.allocUnsafeSlow(2 ** 20));`;
  const collects = (beginning: string): boolean =>
    outputOf(`${beginning}; ${program}`, ['--expose-gc', '--trace-incremental-marking']).includes('external memory');
  expect([collects(''), collects(TUNED)]).toEqual([true, false]);
});

it('a function whose code was invalidated is not compiled again at its next calls', () => {
  const program = `
    const connection = { isClosed: false };
    function isClosed() { return connection.isClosed; }
    function callsUntilOptimized() {
      let calls = 0;
      for (; !%ActiveTierIsMaglev(isClosed) && !%ActiveTierIsTurbofan(isClosed); calls++) { isClosed(); %FinalizeOptimization(); }
      return calls;
    }
    %NeverOptimizeFunction(callsUntilOptimized);
    callsUntilOptimized();
    connection.isClosed = true;
    console.log(callsUntilOptimized());`;
  const callsOf = (beginning: string): number => Number(outputOf(`${beginning}; ${program}`, ['--allow-natives-syntax']));
  expect(callsOf('')).toBeLessThan(10);
  expect(callsOf(TUNED)).toBeGreaterThan(100);
});
