import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { GatewayLogs } from './gateway-logs.js';

let directory: string;
let logs: GatewayLogs;
const printed: string[] = [];
const fileOf = (name: string): string => path.join(directory, name, 'log');

/** Appends to a log, and returns the lines printed since the last call. */
function afterLogging(name: string, text: string | object): string[] {
  appendFileSync(fileOf(name), typeof text === 'string' ? text : `${JSON.stringify(text)}\n`);
  vi.advanceTimersToNextTimer();
  return printed.splice(0);
}

beforeEach(() => {
  vi.useFakeTimers();
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-logs-'));
  for (const name of ['a', 'b']) {
    mkdirSync(path.join(directory, name));
    writeFileSync(fileOf(name), 'a line from an earlier run\n');
  }
  logs = new GatewayLogs(directory, ['a', 'b'], (line) => printed.push(line));
});
afterEach(() => {
  logs.close();
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

it('prints each new line once it is complete, also after a rotation', () => {
  expect(afterLogging('b', 'one\ntw')).toEqual(['b  one']);
  expect(afterLogging('b', 'o\n')).toEqual(['b  two']);
  rmSync(fileOf('b'));
  expect(afterLogging('b', 'three\n')).toEqual(['b  three']);
});

it("prints an entry as text, with only the project's stack frames", () => {
  const frames = ['Rows.of (/app/src/rows.ts:3:9)', 'next (/app/node_modules/rxjs/map.js:1:1)', 'run (node:internal/timers:1:1)'];
  const err = { stack: ['TypeError: no film', ...frames].join('\n    at ') };
  expect(afterLogging('a', { level: 'error', time: 'now', node: 'a', msg: 'failed', user: 'ann', err })).toEqual([
    'a  ERROR failed user="ann"',
    'a  TypeError: no film',
    'a      at Rows.of (/app/src/rows.ts:3:9)',
  ]);
  expect(afterLogging('a', { level: 'info', msg: 'listening' })).toEqual([]);
});

it('prints only the first gateway during a restart', async () => {
  await logs.showingOnlyFirst(async () => ['a', 'b'].forEach((name) => appendFileSync(fileOf(name), 'starting\n')));
  expect(afterLogging('b', 'serving\n')).toEqual(['a  starting', 'b  serving']);
});
