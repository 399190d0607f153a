import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { METRICS_TARGETS, writeMetricsTargets } from './metrics-targets.js';

let directory: string;
beforeEach(() => (directory = mkdtempSync(path.join(tmpdir(), 'metrics-targets-'))));
afterEach(() => rmSync(directory, { recursive: true }));

const process = (name: string, metricsPort?: number) => ({
  name,
  host: '127.0.0.1',
  ...(metricsPort !== undefined && { metricsPort }),
});

it('lists each metrics port under the name of its process, and is written only if that changes', () => {
  const file = path.join(directory, METRICS_TARGETS);
  writeMetricsTargets(directory, [process('a1', 3024), process('old')]);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual([{ targets: ['127.0.0.1:3024'], labels: { instance: 'a1' } }]);
  const { ino } = statSync(file);
  writeMetricsTargets(directory, [process('a1', 3024)]);
  expect(statSync(file).ino).toBe(ino);
  writeMetricsTargets(directory, []);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual([]);
});
