import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const load = (file: string): string => `(await import(${JSON.stringify(new URL(file, import.meta.url))}))`;

it('this version of V8 knows every flag that a process sets, and so prints no error', () => {
  const program = `
    for (const tune of Object.values(${load('./v8-tuning.ts')})) tune();
    ${load('./sent-buffers.ts')}.freeSentBuffers(Infinity);
    ${load('./idle-memory.ts')}.saveMemoryWhenIdle({ isIdle: true }, 1);
    let looks = 0;
    setInterval(() => ++looks === 200 && process.exit(), 1);`;
  const { status, stderr } = spawnSync(process.execPath, ['--no-warnings', '--input-type=module', '-e', program]);
  expect([status, String(stderr)]).toEqual([0, '']);
});
