import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';

const ENDS_AFTER_MS = 20_000;

const HASTY = ['--expose-gc', '--trace-memory-reducer', '--memory-reducer-delay-ms=50', '--gc-memory-reducer-start-delay-ms=50'];

/** Runs a process that used much memory and is idle now, by default with V8's delays shortened, until it prints `word`. It gets SIGUSR2 at `signalAt`. */
async function saidUntil(word: RegExp, beginning: string, { flags = HASTY, signalAt = null as RegExp | null } = {}): Promise<string> {
  const held = 'let held = Array.from({ length: 400_000 }, (_, index) => ({ index })); held = null; setInterval(() => {}, 1_000);';
  const child = spawn(process.execPath, [...flags, '--input-type=module', '-e', `${beginning}; ${held}`], { stdio: ['ignore', 'pipe', 'inherit'], timeout: ENDS_AFTER_MS, killSignal: 'SIGKILL' });
  let said = '';
  try {
    for await (const chunk of child.stdout) {
      said += String(chunk);
      if (word.test(said)) return said;
      if (signalAt?.test(said) && !child.killed) child.kill('SIGUSR2');
    }
  } finally {
    child.kill('SIGKILL');
  }
  throw new Error(`it ended, and had said: ${said}`);
}

const beginning = `(await import(${JSON.stringify(new URL('./idle-memory.ts', import.meta.url))})).saveMemoryWhenIdle(10);`;

it('an idle process returns memory', async () => {
  expect(await saidUntil(/finished GC/, beginning)).toMatch(/background|low alloc/);
});

it('an idle process shrinks its young generation, even if V8 plans no collection', async () => {
  const young = "const young = () => process.getBuiltinModule('v8').getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size";
  const grows = 'for (let index = 0, ring = []; young() < 30e6; ) for (let count = 0; count < 100_000; count++) ring[index++ % 30_000] = { index }';
  const says = 'setInterval(() => { if (young() < 8e6) console.log("shrunk", typeof gc); }, 500)';
  await expect(saidUntil(/shrunk.*\n/, `${beginning} ${young}; ${grows}; ${says}`, { flags: ['--no-memory-reducer'] })).resolves.toContain('shrunk undefined');
});

it('a busy process does not, even if it was idle before', async () => {
  const works = 'setInterval(() => { globalThis.kept = Array.from({ length: 300_000 }, (_, index) => ({ index })); }, 20)';
  const worksAgain = `process.once('SIGUSR2', () => { console.log('working'); ${works}; })`;
  await expect(saidUntil(/working[^]*high alloc, foreground/, `${beginning} ${worksAgain}`, { signalAt: /finished GC/ })).resolves.toContain('finished GC');
});

it.runIf(process.platform === 'linux')('an idle process also returns memory that malloc had kept', async () => {
  const megabytes = 'const megabytes = () => process.memoryUsage().rss / 1e6';
  const buffers = 'let buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1); buffers = null';
  const says = 'const most = megabytes(); setInterval(() => { if (megabytes() < most - 80) console.log("given back"); }, 50)';
  await expect(saidUntil(/given back/, `${beginning} ${megabytes}; ${buffers}; ${says}`)).resolves.toContain('given back');
});

it.runIf(process.platform === 'linux')('malloc is trimmed without waiting for V8, which may take longer than this test has', async () => {
  const slowly = beginning.replace('Idle(10)', 'Idle(400)');
  const buffers = 'globalThis.buffers = Array.from({ length: 50_000 }, () => Buffer.allocUnsafeSlow(2_000).fill(1)); globalThis.last = buffers.at(-1)';
  const says = 'const most = process.memoryUsage.rss(); setInterval(() => { if (process.memoryUsage.rss() < most - 80e6) console.log("given back"); }, 50)';
  await expect(saidUntil(/given back/, `${slowly} ${buffers}; ${says}; buffers = null; gc()`)).resolves.toContain('given back');
});

it('V8 does not detect idle Node processes by itself; once a release does, idle-memory.ts can be deleted', async () => {
  expect(await saidUntil(/(high alloc[^]*){12}|low alloc/, '')).not.toContain('low alloc');
});
