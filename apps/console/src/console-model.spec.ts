import { type ConsoleState, ID_PATTERN, type ZoneSample } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { idProblem, initialModel, withEvent, writeObstacle } from './console-model.js';

const sample = (atMs: number): ZoneSample => ({
  atMs,
  requestsPerSecond: atMs,
  errorsPerSecond: 0,
  p50Ms: null,
  p99Ms: null,
  inFlight: 0,
});
const zones = (atMs: number | null): ConsoleState['zones'] => [
  { zone: 'zone-a', state: 'up', sample: atMs === null ? null : sample(atMs), harm: null },
];
const STATE: ConsoleState = {
  cluster: { clusterId: 'c', replicationFactor: 3, epoch: 1, phase: 'stable', faults: false },
  verdict: null,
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

  it('changes a list only if it is the one that is shown, watched and typed', () => {
    expect(writeObstacle(begun, 'ann', 'heat')).toBeNull();
    for (const model of [{ typedUser: 'bob' }, { user: 'bob' }])
      expect(writeObstacle({ ...begun, ...model }, 'ann', 'heat')).toContain('Press Watch first');
    expect(writeObstacle(begun, 'ann', 'a/b')).toContain('the film id contains "/"');
  });

  it.each([
    ['José', 'contains "é"'],
    ['x'.repeat(129), 'has 129 characters'],
    ['', 'is empty'],
    ['..', 'cannot be ".."'],
    ['...', null],
    ['x'.repeat(128), null],
  ])('rejects the same ids as the server, and gives the cause: %s', (id, cause) => {
    expect(idProblem('user', id)).toEqual(cause && expect.stringContaining(cause));
    expect(ID_PATTERN.test(id)).toBe(cause === null);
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
