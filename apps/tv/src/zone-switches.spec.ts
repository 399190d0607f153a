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
  expect(statesOf(state)).toEqual({ canSwitch: true, of: { a: 'well', b: 'dead', c: 'starting', d: 'dead' }, links: [] });
});

it('tells the state of each region, and the watermarks of its own', () => {
  const links = [{ name: 'b', isReachable: false, watermark: { atMs: 1, ageS: 9 }, shippingDelayMs: null }];
  const regions = [
    { name: 'a', states: ['running', 'exited'], isOwn: true, links },
    { name: 'b', states: ['exited'] },
    { name: 'c', states: ['running'], isCut: true },
    { name: 'd', states: ['running', 'starting'] },
  ];
  const state = { cluster: { faults: false }, zones: [], processes: [], regions } as unknown as ConsoleState;
  expect(statesOf(state)).toEqual({ canSwitch: false, of: { a: 'well', b: 'dead', c: 'cut', d: 'starting' }, links });
});
