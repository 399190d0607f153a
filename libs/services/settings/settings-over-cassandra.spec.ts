/** The settings do not depend on any feature that only the built-in engine has. */
import { CassandraListStore } from '@app/cassandra-store';
import { MemoryPartitions } from '@app/cassandra-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { Subscription } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { changeSettings } from './change-settings.js';
import type { SettingTexts } from './check-settings.js';
import { followSettings } from './follow-settings.js';
import { LiveSettings } from './live-settings.js';

it('a gateway over Cassandra follows the settings within a second, and takes no level that Cassandra lacks', () => {
  const clock = new SimClock();
  const random = new SeededRandom(1);
  const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random });
  const settings = new LiveSettings();
  const following = followSettings(settings, { store, clock }).subscribe();
  const change = (set: SettingTexts): string => {
    let outcome = '';
    changeSettings({ set, by: 'ann' }, { store, clock, random, copies: 3 }).subscribe({
      next: ({ version }) => (outcome = `version ${version}`),
      error: (error: Error) => (outcome = error.message),
    });
    clock.advance(1_000);
    return outcome;
  };
  for (const limit of [5, 6, 7]) {
    expect(change({ 'user-limit': String(limit) })).toBe(`version ${limit - 4}`);
    expect([settings.version, settings.current.userLimit]).toEqual([limit - 4, limit]);
  }
  expect(change({ 'write-level': 'linearizable' })).toMatch(
    /^write-level is "linearizable": Cassandra does not offer LINEARIZABLE/,
  );
  expect(change({ 'write-level': 'all' })).toBe('version 4');
  following.unsubscribe();
});

it('a gateway hears of a change in time for a migration, however many lists its devices watch', () => {
  const clock = new SimClock();
  const random = new SeededRandom(1);
  const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random });
  const device = { deadlineMs: Infinity, traceId: 't', priority: 'read', principal: { kind: 'device', name: 'tv' } } as const;
  const watching = new Subscription();
  for (let user = 0; user < 2_000; user++)
    watching.add(store.watch({ table: 'favorites', row: `user-${user}` }, device).subscribe());
  const settings = new LiveSettings();
  watching.add(followSettings(settings, { store, clock }).subscribe());
  for (const version of [1, 2, 3]) {
    clock.advance(2_000);
    changeSettings({ set: { 'user-limit': String(version) }, by: 'ann' }, { store, clock, random, copies: 3 }).subscribe();
    clock.advance(300);
    expect(settings.version).toBe(version);
  }
  watching.unsubscribe();
});

it('the looks at lists stay limited, also when a service watches them for its users', () => {
  const clock = new SimClock();
  const partitions = new MemoryPartitions();
  const looks = vi.spyOn(partitions, 'readItems');
  const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1) });
  const service = {
    deadlineMs: Infinity,
    traceId: 't',
    priority: 'read',
    principal: { kind: 'service', name: 'recommender' },
  } as const;
  const watching = new Subscription();
  for (let user = 0; user < 2_000; user++)
    watching.add(store.watch({ table: 'favorites', row: `user-${user}` }, service).subscribe());
  clock.advance(10_000);
  expect(looks.mock.calls.length).toBeLessThan(10_000);
  watching.unsubscribe();
});
