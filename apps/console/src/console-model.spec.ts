import type { ConsoleState, ZoneSample } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { initialModel, summaryOf, withEvent } from './console-model.js';

const sample = (atMs: number): ZoneSample => ({
  atMs,
  requestsPerSecond: atMs,
  errorsPerSecond: 0,
  p50Ms: null,
  p99Ms: null,
  inFlight: 0,
});
const zones = (atMs: number | null): ConsoleState['zones'] => [
  { zone: 'zone-a', sample: atMs === null ? null : sample(atMs), harm: null },
];
const STATE: ConsoleState = {
  cluster: { clusterId: 'c', replicationFactor: 3, epoch: 1, phase: 'stable', faults: false },
  processes: [],
  zones: zones(1),
  nodes: [],
  circuits: [],
  list: null,
  events: [],
};
const begun = withEvent(initialModel('ann'), 'state', JSON.stringify(STATE));

describe('the page', () => {
  it('begins with a whole state and replaces the parts that change', () => {
    expect(begun).toMatchObject({ connection: 'live', state: STATE, user: 'ann' });
    const changed = withEvent(begun, 'changed', JSON.stringify({ events: [{ id: 1 }] }));
    expect(changed.state).toEqual({ ...STATE, events: [{ id: 1 }] });
  });

  it('ignores changes before the first whole state, and unknown events', () => {
    const empty = initialModel('ann');
    expect(withEvent(empty, 'changed', '{"events":[]}')).toBe(empty);
    expect(withEvent(empty, 'other', '{}')).toBe(empty);
  });

  it('sums up the zones in one line, and says when it has lost the connection', () => {
    const processes: ConsoleState['processes'] = [{ name: 'a1', role: 'store', zone: 'zone-a', state: 'running' }];
    const live = withEvent(begun, 'changed', JSON.stringify({ processes }));
    expect(summaryOf(live)).toBe('zone-a up');
    expect(summaryOf({ ...live, connection: 'lost' })).toBe('Connection lost. Showing the last known state.');
    expect(summaryOf(initialModel('ann'))).toBe('');
  });

  it('keeps a minute of samples for each zone, without duplicates', () => {
    let model = begun;
    model = withEvent(model, 'changed', JSON.stringify({ zones: zones(1) }));
    model = withEvent(model, 'changed', JSON.stringify({ zones: zones(null) }));
    expect(model.samples).toEqual({ 'zone-a': [sample(1)] });
    for (let at = 2; at <= 100; at++) model = withEvent(model, 'changed', JSON.stringify({ zones: zones(at) }));
    expect(model.samples['zone-a']!.map(({ atMs }) => atMs)).toEqual(Array.from({ length: 60 }, (_, i) => i + 41));
    // A new stream begins with a whole state and keeps the samples.
    expect(withEvent(model, 'state', JSON.stringify(STATE)).samples['zone-a']).toHaveLength(60);
  });
});
