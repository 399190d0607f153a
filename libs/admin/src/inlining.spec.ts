import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** The callee has more bytecode than our limit, and less than V8's. */
const PROGRAM = `
  function callee(x) { ${'x = (x * 31 + 7) | 0; '.repeat(25)} return x; }
  function caller(x) { return callee(x) + 1; }
  %PrepareFunctionForOptimization(callee); %PrepareFunctionForOptimization(caller);
  caller(1); caller(2); %OptimizeFunctionOnNextCall(caller); caller(3);`;

function run(beginning: string) {
  const flags = ['--allow-natives-syntax', '--trace-turbo-inlining', '--no-warnings', '--input-type=module'];
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, '-e', `${beginning}; ${PROGRAM}`], { encoding: 'utf8' });
  return { isInlined: /^Inlining .*callee.* into /m.test(stdout), stderr };
}

it('this release of V8 knows the limits, and follows them', () => {
  expect(run('')).toEqual({ isInlined: true, stderr: '' });
  expect(run(`(await import(${JSON.stringify(new URL('./inlining.ts', import.meta.url))})).limitInlining()`)).toEqual({ isInlined: false, stderr: '' });
});
