import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ended } from '../../test/support/child-processes.js';
import { isCollectedAfter, type Levels, stillGrowing, trendsOf } from './leveling.js';
import { liveMemoryOf, probeArguments, PROBED_STDIO } from './live-memory.js';

const WINDOWS = 24;
const PROBE = new URL('./memory-probe.ts', import.meta.url).href;

/**
 * Judges a process whose garbage grows with every window, and which also keeps the value of `leak` in each. It starts with 80 MB of
 * buffers, because native memory varies by a few megabytes.
 */
async function growingWith(leak: string): Promise<string[]> {
  const program = `
    const objects = (count) => Array.from({ length: count }, (_, index) => ({ index }));
    const buffers = (count) => Array.from({ length: count }, () => Buffer.allocUnsafeSlow(10_000).fill(1));
    const { dlopen } = process.getBuiltinModule('node:ffi');
    const { strdup } = dlopen('libc.so.6', { strdup: { arguments: ['string'], return: 'pointer' } }).functions;
    const kept = [objects(200_000), buffers(8_000)];
    process.on('message', (window) => {
      const garbage = [objects(10_000 * window), buffers(100 * window)];
      kept.push(${leak});
      process.send(garbage.length);
    });`;
  const child = spawn(process.execPath, [...probeArguments(PROBE), '-e', program], { stdio: [...PROBED_STDIO, 'ipc'] });
  onTestFinished(() => ended(child, () => child.kill('SIGKILL')));
  const windows: Levels[] = [];
  for (let window = 0; window < WINDOWS; window++) {
    child.send(window);
    await once(child, 'message');
    const live = isCollectedAfter(window, WINDOWS) ? await liveMemoryOf(child) : null;
    windows.push({ live, descriptors: 1, diskPerFavorite: 1, p99Ms: 1 });
  }
  const trends = trendsOf(windows);
  expect(trends.map(({ growth }) => growth)).not.toContain(null);
  return stillGrowing(trends);
}

describe.runIf(process.platform === 'linux')('the memory of a real process', () => {
  it.each([
    ['garbage is not growth', 'null', []],
    ['leaked objects grow the live heap', 'objects(10_000)', ['live heap']],
    ['leaked buffers grow the native memory', 'buffers(200)', ['native memory']],
    ['so does a leak that V8 does not know of', "strdup('x'.repeat(2e6))", ['native memory']],
  ])('%s', async (_, leak, expected) => expect(await growingWith(leak)).toEqual(expected));

  it('is not measured once the process has exited', async () => {
    const child = spawn(process.execPath, [...probeArguments(PROBE), '-e', ''], { stdio: PROBED_STDIO });
    await once(child, 'close');
    expect(await liveMemoryOf(child)).toBeNull();
  });
});
