import { type CallContext, TriptychError } from '@app/contracts';
import type { ListStore, WriteRequest } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock, SkewedClock } from '@app/time';
import { firstValueFrom, lastValueFrom, of, throwError } from 'rxjs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { changeSettings } from './change-settings.js';
import type { SettingTexts } from './check-settings.js';
import { describeHistory, describeSettings } from './describe-settings.js';
import { followSettings, SETTINGS_ROW } from './follow-settings.js';
import { LiveSettings } from './live-settings.js';
import { encodeChange, itemFor } from './settings-history.js';

let clock: SimClock;
let store: MemoryListStore;
let settings: LiveSettings;
const random = new SeededRandom(1);
const CONTEXT: CallContext = { deadlineMs: Infinity, traceId: 't', priority: 'write', principal: { kind: 'admin', name: 'any' } };

beforeEach(() => {
  clock = new SimClock();
  store = new MemoryListStore(clock);
  settings = new LiveSettings();
});

const change = (set: SettingTexts, reason?: string, copies = 3) =>
  lastValueFrom(changeSettings({ set, by: 'ann', reason }, { store, clock, random, copies }));
const refusalOf = (set: SettingTexts, copies?: number) =>
  change(set, undefined, copies).then(
    () => 'accepted',
    (error: Error) => error.message,
  );
const follow = () => followSettings(settings, { store, clock }).subscribe();

it('rejects a drain if all regions share the settings, but allows its undo', async () => {
  const ports = { store, clock, random, copies: 3, isSharedByRegions: true };
  const changeShared = (drained: string | null) => lastValueFrom(changeSettings({ set: { drained }, by: 'ann' }, ports));
  await expect(changeShared('ON')).rejects.toThrow('would drain all of them');
  await change({ drained: 'on' });
  expect((await changeShared(null)).changed).toEqual([{ name: 'drained', from: 'on', to: null }]);
});

describe('a process that follows the settings', () => {
  it('reads them every 30 seconds and after a change, and holds no watch', async () => {
    const list = vi.spyOn(store, 'list');
    follow();
    clock.advance(300_000);
    expect([list.mock.calls.length, store.watchers]).toEqual([1 + 10, 0]);
    await change({ 'user-limit': '7' });
    expect(settings.current.userLimit).toBe(7);
  });

  it('reads them every second while the store cannot give hints', async () => {
    vi.spyOn(store, 'hints').mockReturnValue(of(false));
    follow();
    await change({ 'user-limit': '7' });
    clock.advance(1_000);
    expect(settings.current.userLimit).toBe(7);
  });

  it('takes them from one replica if there is no quorum, and then reads until there is one', async () => {
    await change({ 'user-limit': '7' });
    const list = vi.spyOn(store, 'list');
    store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
    follow();
    expect(settings.current.userLimit).toBe(7);
    clock.advance(10_000);
    expect(list).toHaveBeenCalledTimes(2);
  });

  it('reads them during a migration if its watch fails', async () => {
    vi.spyOn(store, 'watch').mockReturnValue(throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no replica')));
    await change({ 'user-limit': '7' });
    followSettings(settings, { store, clock, isMigrating: true }).subscribe();
    expect(settings.current.userLimit).toBe(7);
  });

  it('uses its own until it has read them, and then each change at once', async () => {
    settings = new LiveSettings({ requestTimeoutMs: 2_000, userLimit: 50, addressLimit: Infinity });
    expect([settings.version, settings.current.userLimit]).toEqual([null, 50]);
    await change({ 'user-limit': '7' });
    const following = follow();
    expect([settings.version, settings.current.userLimit]).toEqual([1, 7]);
    const before = settings.current;
    await change({
      'request-timeout': '1500ms',
      'experiment.new-rows': '5%',
      'read-level': 'session',
      'read-level.ratings': 'one, all',
    });
    expect(settings.version).toBe(2);
    expect(settings.current).toMatchObject({ requestTimeoutMs: 1_500, userLimit: 7, experiments: { 'new-rows': 0.05 } });
    expect(settings.current.readLevels).toEqual({
      favorites: { level: 'SESSION' },
      bookmarks: { level: 'SESSION' },
      ratings: { level: 'ONE', fallback: 'ALL' },
      'user-sets': { level: 'SESSION' },
      'user-maps': { level: 'SESSION' },
    });
    expect([before.requestTimeoutMs, Object.isFrozen(settings.current)]).toEqual([2_000, true]);
    await change({ 'user-limit': null });
    expect(settings.current.userLimit).toBe(50);
    following.unsubscribe();
    expect([store.watchers, clock.pending]).toEqual([0, 0]);
  });

  it('keeps them while the store cannot be reached, and follows again after that', async () => {
    await change({ 'user-limit': '7' });
    const down = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
    const list = vi.spyOn(store, 'list').mockReturnValue(throwError(() => down));
    const following = follow();
    clock.advance(1_000);
    expect(settings.version).toBeNull();
    list.mockRestore();
    clock.advance(250);
    expect(settings.current.userLimit).toBe(7);
    following.unsubscribe();
  });

  it('ignores values that its release cannot read', async () => {
    const value = Buffer.from(
      JSON.stringify({
        after: 0,
        atMs: 5,
        by: 'later',
        set: { 'user-limit': 'adaptive', 'cache-size': '5GB', 'request-timeout': '3s' },
      }),
    );
    await lastValueFrom(store.write({ ...SETTINGS_ROW, item: '000000001-00000000', operation: { kind: 'add', value } }, CONTEXT));
    follow().unsubscribe();
    expect([settings.version, settings.current.userLimit, settings.current.requestTimeoutMs]).toEqual([1, Infinity, 3_000]);
    const described = describeSettings(settings.changes, settings.own, new Set());
    expect(described.find(({ name }) => name === 'user-limit')).toMatchObject({ value: 'none', from: 'default' });
    expect(described.map(({ name }) => name)).not.toContain('cache-size');
  });
});

describe('a change', () => {
  it('says what it changed, and only that is recorded', async () => {
    expect(await change({ 'request-timeout': '2000ms', 'user-limit': '5' })).toEqual({
      version: 1,
      changed: [
        { name: 'request-timeout', from: null, to: '2s' },
        { name: 'user-limit', from: null, to: '5' },
      ],
    });
    expect(await change({ 'request-timeout': '2s' })).toEqual({ version: 1, changed: [] });
    clock.advance(60_000);
    expect(await change({ 'request-timeout': '2s', 'user-limit': null }, 'a quiet night')).toEqual({
      version: 2,
      changed: [{ name: 'user-limit', from: '5', to: null }],
    });
    follow().unsubscribe();
    const at = (ms: number): string => new Date(clock.wallMs() - ms).toISOString();
    expect(describeHistory(settings.changes)).toEqual([
      {
        version: 1,
        at: at(60_000),
        by: 'ann',
        settings: [
          { name: 'request-timeout', from: null, to: '2s' },
          { name: 'user-limit', from: null, to: '5' },
        ],
      },
      { version: 2, at: at(0), by: 'ann', reason: 'a quiet night', settings: [{ name: 'user-limit', from: '5', to: null }] },
    ]);
    const then = describeSettings(settings.changes, settings.own, new Set(), clock.wallMs() - 1);
    expect(then.find(({ name }) => name === 'user-limit')).toMatchObject({
      value: '5',
      from: 'changed',
      changed: { version: 1, by: 'ann', at: at(60_000) },
    });
  });

  it('that would do harm is refused as a whole, with what is allowed', async () => {
    expect(await refusalOf({})).toBe('expected 1 to 50 settings');
    expect(await refusalOf({ 'read-level': 'linearizable' })).toBe(
      'read-level is "linearizable": expected one, two, session, quorum, all or each_quorum, optionally followed by a comma and a fallback level',
    );
    expect(await refusalOf({ 'write-level': 'any', 'user-limit': '0' })).toMatch(
      /^write-level is "any": expected one, .*; user-limit is "0": expected a whole number/,
    );
    expect(await refusalOf({ 'read-levle': 'one' })).toMatch(
      /^unknown setting "read-levle": choose one of read-level, .*, or experiment\.NAME with/,
    );
    for (const name of ['experiment.', 'experiment.A', 'experiment.a b', 'constructor', '__proto__x'])
      expect(await refusalOf({ [name]: '5%' })).toContain('unknown setting');
    expect([await refusalOf({ 'read-level': 'one, two' }, 1), await refusalOf({ 'read-level': 'one, two' }, 2)]).toEqual([
      'read-level is "one, two": this level needs two replicas, but the replication factor is 1',
      'accepted',
    ]);
  });

  it('made at the same moment as another one counts beside it', () => {
    store.delayMs = 5;
    const made: number[] = [];
    const both: SettingTexts[] = [
      { 'user-limit': '5', 'read-level': 'one' },
      { 'user-limit': '6', 'write-level': 'all' },
    ];
    for (const set of both) {
      changeSettings({ set, by: 'ann' }, { store, clock, random, copies: 3 }).subscribe(({ version }) => made.push(version));
    }
    clock.advance(100);
    const others = [new LiveSettings(), new LiveSettings()];
    for (const each of others) followSettings(each, { store, clock }).subscribe();
    clock.advance(100);
    expect(made).toEqual([1, 1]);
    expect(others[0]!.current).toMatchObject({
      readLevels: { favorites: { level: 'ONE' } },
      writeLevels: { favorites: { level: 'ALL' } },
    });
    expect([5, 6]).toContain(others[0]!.current.userLimit);
    expect(others[1]!.current).toEqual(others[0]!.current);
  });

  it('of unknown outcome is sent again, and is still one change', async () => {
    for (const applied of [true, false]) {
      store.loseNextReply(applied);
      await change({ 'user-limit': applied ? '5' : '6' });
    }
    follow().unsubscribe();
    expect(settings.changes.map(({ version, set }) => [version, set['user-limit']])).toEqual([
      [1, '5'],
      [2, '6'],
    ]);
  });
});

it('a change that failed and comes to light later never wins against one that was made after it', async () => {
  const late: WriteRequest[] = [];
  const cutOff: Pick<ListStore, 'list' | 'write'> = {
    list: (request, context) => store.list(request, context),
    write(request, context) {
      if (request.item.endsWith('-claim')) return store.write(request, context);
      late.push(request);
      return throwError(() => new TriptychError('STORE_WRITE_UNCERTAIN', 'only one replica has it'));
    },
  };
  const anHourAhead = new SkewedClock(clock);
  anHourAhead.wallSkewMs = 3_600_000;
  const failing$ = changeSettings(
    { set: { 'user-limit': '5' }, by: 'ann' },
    { store: cutOff, clock: anHourAhead, random, copies: 3 },
  );
  await expect(lastValueFrom(failing$)).rejects.toThrow('only one replica has it');
  await change({ 'user-limit': '6' });
  for (const request of late) await lastValueFrom(store.write(request, CONTEXT));
  follow().unsubscribe();
  expect([settings.changes.length, settings.version, settings.current.userLimit]).toEqual([2, 2, 6]);
});

it('thousands of changes leave a row of bounded size', async () => {
  await change({ 'read-level': 'all' });
  const items = Array.from({ length: 1_100 }, (_, at) => {
    const version = 2 + at;
    return {
      item: itemFor(version, 0),
      value: encodeChange({ version, after: version - 1, atMs: 0, by: 'ann', set: { 'user-limit': String(version) } }),
    };
  });
  for (let from = 0; from < items.length; from += 100)
    await lastValueFrom(store.addAll({ ...SETTINGS_ROW, items: items.slice(from, from + 100) }, CONTEXT));
  for (let number = 1; number <= 20; number++) await change({ 'user-limit': String(number) });
  const row = await firstValueFrom(store.watch(SETTINGS_ROW, CONTEXT));
  expect(row.kind === 'full' && row.items.length).toBeLessThanOrEqual(1_002);
  follow().unsubscribe();
  expect([settings.version, settings.current.readLevels.favorites.level, settings.current.userLimit]).toEqual([1_121, 'ALL', 20]);
});
