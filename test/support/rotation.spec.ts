import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { filesOfOtherTurns, ROTATING_FILES } from './rotation.js';

describe('a rotating file', () => {
  const files = ROTATING_FILES.flat();

  it('runs in exactly one of any four consecutive runs', () => {
    const run = [7, 8, 9, 10].flatMap((counter) => files.filter((file) => !filesOfOtherTurns(counter).includes(file)));
    expect(run.toSorted()).toEqual([...new Set(files)].toSorted());
  });

  it('is never skipped silently, because an invalid counter throws', () => {
    for (const counter of [Number('next'), -1, 0.5]) expect(() => filesOfOtherTurns(counter)).toThrow(RangeError);
  });

  it('exists', () => {
    expect(files.filter((file) => !existsSync(file))).toEqual([]);
  });

  it('does not check a history against the guarantees, because such a test must run every time', () => {
    const checksHistory = /@app\/history|(recorded|remote)-devices\.js/;
    expect(files.filter((file) => checksHistory.test(readFileSync(file, 'utf8')))).toEqual([]);
  });
});
