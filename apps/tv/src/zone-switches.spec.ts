import type { ConsoleProcess, ConsoleState } from '@app/contracts';
import { expect, it } from 'vitest';
import { statesOf } from './zone-switches.js';

const process = (zone: string, state: ConsoleProcess['state'], role: ConsoleProcess['role'] = 'gateway'): ConsoleProcess => ({
  name: '',
  role,
  zone,
  state,
});
const zone = (name: string, harm: 'slow' | 'cut' | null = null) => ({ zone: name, harm, sample: null });

it('tells which zones are there, gone or on their way', () => {
  const state = {
    cluster: { faults: true },
    zones: [zone('a', 'slow'), zone('b'), zone('c'), zone('d', 'cut')],
    processes: [
      process('a', 'running'),
      process('a', 'exited', 'store'),
      process('b', 'exited'),
      process('c', 'running', 'store'),
      process('c', 'starting'),
      process('d', 'running'),
    ],
  } as unknown as ConsoleState;
  expect(statesOf(state)).toEqual({ canSwitch: true, of: { a: 'well', b: 'dead', c: 'starting', d: 'dead' } });
});
