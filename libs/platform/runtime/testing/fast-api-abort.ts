/**
 * Aborts Node 26.10 unless fast API calls are disabled, and otherwise prints `survived`. Its optimized function depends on the shape
 * of an object that is then collected, while Node flattens a long string.
 */
export const ABORTING_PROGRAM = `
  const lengthOf = (text, object) => (object === null ? 0 : object.x) + Buffer.byteLength(text);
  function optimize() {
    const object = Object.assign(Object.create({}), { x: 1 });
    %PrepareFunctionForOptimization(lengthOf);
    for (let i = 0; i < 1000; i++) lengthOf('abc', i % 2 ? object : null);
    %OptimizeFunctionOnNextCall(lengthOf);
    lengthOf('abc', object);
  }
  process.getBuiltinModule('v8').setFlagsFromString('--gc-global');
  optimize();
  for (let i = 0; i < 20; i++) lengthOf('x'.repeat(2e7), null);
  console.log('survived');`;

export const ABORTING_FLAGS = ['--allow-natives-syntax', '--retain-maps-for-n-gc=0', '--no-concurrent-recompilation'];
