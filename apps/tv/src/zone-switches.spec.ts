import type { ConsoleState } from '@app/contracts';
import { expect, it, onTestFinished, vi } from 'vitest';
import { statesOf, watchZones, type ZoneStates } from './zone-switches.js';

const STATE = {
  cluster: { faults: true },
  zones: ['up', 'partly up', 'starting', 'cut off', 'no quorum', 'partly up'].map((state, i) => ({ zone: 'abcdef'[i], state })),
  processes: [{ zone: 'b', role: 'gateway', state: 'exited' }],
} as unknown as ConsoleState;

it('lights only the zones that report that they are up', () => {
  const of = { a: 'well', b: 'dead', c: 'starting', d: 'cut', e: 'failing', f: 'failing' };
  expect(statesOf(STATE)).toEqual({ canSwitch: true, of, links: [] });
});

it('tells the state of each region, and the watermarks of its own', () => {
  const links = [{ name: 'b', isReachable: false, watermark: { atMs: 1, ageS: 9 }, shippingDelayMs: null }];
  const regions = [
    { name: 'a', state: 'up', isOwn: true, links },
    { name: 'b', state: 'dead' },
    { name: 'c', state: 'cut off' },
    { name: 'd', state: 'not ready', isJoining: true },
  ];
  const state = { cluster: { faults: false }, zones: [], processes: [], regions } as unknown as ConsoleState;
  expect(statesOf(state)).toEqual({ canSwitch: false, of: { a: 'well', b: 'dead', c: 'cut', d: 'starting' }, links });
});

it('forgets the states when the console is silent', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  const event = new TextEncoder().encode(`event: state\ndata: ${JSON.stringify(STATE)}\n\n`);
  vi.stubGlobal('fetch', async () => ({ body: new ReadableStream({ start: (stream) => stream.enqueue(event) }) }));
  const heard: ZoneStates[] = [];
  watchZones('token', (states) => heard.push(states));
  await vi.advanceTimersByTimeAsync(5_500);
  expect(heard).toEqual([statesOf(STATE), { canSwitch: true, of: {}, links: [] }]);
});
