import { expect, it } from 'vitest';
import { defaultWorkers } from './create-host.js';

const GIB = 2 ** 30;

it.runIf(process.platform === 'linux').each([
  { host: 'a.example', cores: 8, memoryBytes: 32 * GIB, workers: 8 },
  { host: 'a.example', cores: 96, memoryBytes: 512 * GIB, workers: 16 },
  { host: 'a.example', cores: 8, memoryBytes: 1.7 * GIB, workers: 3 },
  { host: 'a.example', cores: 8, memoryBytes: 0.3 * GIB, workers: 1 },
  { host: '127.0.0.1', cores: 8, memoryBytes: 32 * GIB, workers: 1 },
])(
  'a new host at $host with $cores cores and $memoryBytes bytes gets $workers workers',
  ({ host, cores, memoryBytes, workers }) => {
    expect(defaultWorkers({ host, port: 3000 }, cores, memoryBytes)).toBe(workers);
  },
);
