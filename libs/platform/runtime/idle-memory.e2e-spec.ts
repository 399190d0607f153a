import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';

const ENDS_AFTER_MS = 20_000;

/** Runs a process that allocates memory and then idles, with V8's delays shortened. Returns its output once it prints `word`. */
async function saidUntil(word: RegExp, beginning: string): Promise<string> {
  const held =
    'let held = Array.from({ length: 400_000 }, (_, index) => ({ index })); held = null; setInterval(() => {}, 1_000);';
  const flags = [
    '--expose-gc',
    '--trace-memory-reducer',
    '--memory-reducer-delay-ms=50',
    '--gc-memory-reducer-start-delay-ms=50',
  ];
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

const beginning = `(await import(${JSON.stringify(new URL('./idle-memory.ts', import.meta.url))})).saveMemoryWhenIdle(10);`;

it('an idle process returns memory', async () => {
  expect(await saidUntil(/finished GC/, beginning)).toContain('background');
});

it('a busy process does not, even if it was idle before', async () => {
  const works = 'setInterval(() => { globalThis.kept = Array.from({ length: 300_000 }, (_, index) => ({ index })); }, 20)';
  const worksAgain = `const wait = setInterval(() => { if (process.memoryUsage().heapTotal < 15e6) { clearInterval(wait); ${works}; } }, 50)`;
  expect(await saidUntil(/background[^]*foreground/, `${beginning} ${worksAgain}`)).toContain('finished GC');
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
    const slowly = beginning.replace('Idle(10)', 'Idle(400)');
    const buffers =
      'globalThis.buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1)';
    const says =
      'const most = process.memoryUsage.rss(); setInterval(() => { if (process.memoryUsage.rss() < most - 80e6) console.log("given back"); }, 50)';
    await expect(saidUntil(/given back/, `${slowly} ${buffers}; ${says}; buffers = null; gc()`)).resolves.toContain('given back');
  },
);
