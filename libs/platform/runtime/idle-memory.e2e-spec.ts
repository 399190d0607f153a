import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';

const ENDS_AFTER_MS = 20_000;

/** Runs a process that allocates memory and then idles, with V8's delays shortened. Returns its output once it prints `word`. */
async function saidUntil(word: RegExp, beginning: string): Promise<string> {
  const held =
    'let held = Array.from({ length: 400_000 }, (_, index) => ({ index })); held = null; setInterval(() => {}, 1_000);';
  const flags = ['--expose-gc', '--trace-gc', '--memory-reducer-delay-ms=50', '--gc-memory-reducer-start-delay-ms=50'];
  const child = spawn(process.execPath, [...flags, '--input-type=module', '-e', `${beginning}; ${held}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: ENDS_AFTER_MS,
    killSignal: 'SIGKILL',
  });
  let said = '';
  try {
    for await (const chunk of child.stdout) {
      said += String(chunk);
      if (word.test(said)) return said;
    }
  } finally {
    child.kill('SIGKILL');
  }
  throw new Error(`it ended, and had said: ${said}`);
}

const beginning = `(await import(${JSON.stringify(new URL('./idle-memory.ts', import.meta.url))})).saveMemoryWhenIdle({ isIdle: true }, 10);`;

it('an idle process returns memory, and leaves the mode that saves memory once it has work', async () => {
  const grows = 'globalThis.kept = Array.from({ length: 400_000 }, (_, index) => ({ index })); kept = null';
  const works = 'setInterval(() => { globalThis.kept = Array.from({ length: 300_000 }, (_, index) => ({ index })); }, 20)';
  const worksAgain = `const wait = setInterval(() => { if (process.memoryUsage().heapTotal < 15e6) { clearInterval(wait); ${works}; } }, 50)`;
  const printsFlags = `
    const v8 = process.getBuiltinModule('node:v8'), set = v8.setFlagsFromString;
    v8.setFlagsFromString = (flag) => { console.log(flag); set(flag); };
    process.getBuiltinModule('node:module').syncBuiltinESMExports();`;
  const said = await saidUntil(/--no-memory-saver-mode/, `${printsFlags} ${beginning} ${grows}; ${worksAgain}`);
  expect(said).toContain('Mark-Compact (reduce)');
});

it('V8 does not compact the heap of a process that has requests, however few', async () => {
  // In this mode, V8 compacts as soon as its timer fires, instead of after 100 seconds.
  const hurries = `process.getBuiltinModule('node:v8').setFlagsFromString('--memory-saver-mode')`;
  const ends = `let looks = 0; setInterval(() => { if (++looks === 50) ${hurries}; if (looks === 250) console.log('end'); }, 10)`;
  const compacts = async (first: string): Promise<boolean> =>
    (await saidUntil(/^end$|\(reduce\)/m, `${first} ${ends}`)).includes('(reduce)');
  expect(await Promise.all(['', beginning.replace('isIdle: true', 'isIdle: false')].map(compacts))).toEqual([true, false]);
});

it.runIf(process.platform === 'linux')('an idle process also returns memory that malloc had kept', async () => {
  const megabytes = 'const megabytes = () => process.memoryUsage().rss / 1e6';
  const buffers =
    'let buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1); buffers = null';
  const says = 'const most = megabytes(); setInterval(() => { if (megabytes() < most - 80) console.log("given back"); }, 50)';
  await expect(saidUntil(/given back/, `${beginning} ${megabytes}; ${buffers}; ${says}`)).resolves.toContain('given back');
});

it.runIf(process.platform === 'linux')(
  'malloc is trimmed without waiting for V8, which may take longer than this test has',
  async () => {
    const slowly = beginning.replace(', 10)', ', 400)');
    const buffers =
      'globalThis.buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1)';
    const says =
      'const most = process.memoryUsage.rss(); setInterval(() => { if (process.memoryUsage.rss() < most - 80e6) console.log("given back"); }, 50)';
    await expect(saidUntil(/given back/, `${slowly} ${buffers}; ${says}; buffers = null; gc()`)).resolves.toContain('given back');
  },
);

it.runIf(process.platform === 'linux')('malloc is also trimmed in a process that is never quiet', async () => {
  const buffers =
    'globalThis.buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1)';
  const works = 'setInterval(Atomics.wait, 1, new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)';
  const says =
    'const most = process.memoryUsage.rss(); setInterval(() => { if (process.memoryUsage.rss() < most - 80e6) console.log("given back"); }, 50)';
  await expect(saidUntil(/given back/, `${beginning} ${buffers}; ${works}; ${says}; buffers = null; gc()`)).resolves.toContain(
    'given back',
  );
});
