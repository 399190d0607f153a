import { HistoryRecorder } from '@app/history';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { answer, list, lost, problem, refused, ScriptedHttp, type Scripted } from '../testing/scripted-http.js';
import type { Action } from './action.js';
import { DEFAULT_PATIENCE, Device, type DeviceProfile } from './device.js';
import type { ClaimedAnswer, Sample } from './sample.js';

function scene(
  script: (gateway: number, attempt: number) => Scripted,
  profile: Partial<DeviceProfile> = {},
  tracePrefix?: string,
  regions?: string[],
) {
  const clock = new SimClock();
  const http = new ScriptedHttp(clock, (gateway) => script(gateway, http.sent.length));
  const recorder = new HistoryRecorder(() => clock.monotonicMs());
  const claims: ClaimedAnswer[] = [];
  const device = new Device(
    {
      name: 'd',
      user: 'ann',
      kind: 'roaming',
      readLevel: 'QUORUM',
      writeLevel: 'QUORUM',
      fallback: null,
      keepsToken: false,
      home: 0,
      ...profile,
    },
    {
      http,
      clock,
      recorder,
      gateways: 3,
      regions,
      patience: DEFAULT_PATIENCE,
      tracePrefix,
      onClaim: (claim) => claims.push(claim),
    },
  );
  const perform = (action: Action, dueMs = clock.monotonicMs()): Sample => {
    let sample: Sample | null = null;
    device.perform(action, dueMs, (ended) => {
      expect(sample).toBeNull();
      sample = ended;
    });
    clock.runUntil(() => sample !== null, 10_000);
    expect(sample).not.toBeNull();
    return sample!;
  };
  const recorded = () => recorder.operations.map(({ kind, outcome }) => ({ kind, outcome }));
  return { clock, http, recorder, claims, device, perform, recorded };
}
const ADD: Action = { kind: 'add', film: 'x' };

describe('a roaming device', () => {
  it('takes the zones in turn, one per operation', () => {
    const { http, perform } = scene(() => list('x'));
    for (let turn = 0; turn < 4; turn++) expect(perform({ kind: 'list' })).toMatchObject({ ok: true, attempts: 1 });
    expect(http.sent.map(({ gateway }) => gateway)).toEqual([0, 1, 2, 0]);
  });

  it('fails over at once when a gateway refuses the connection, and tries that gateway last for a while', () => {
    const { http, perform, clock } = scene((gateway) => (gateway === 0 ? refused : list()));
    expect(perform({ kind: 'list' })).toMatchObject({ ok: true, attempts: 2, zone: 0 });
    expect(clock.monotonicMs()).toBeLessThan(10);
    for (let turn = 0; turn < 6; turn++) perform({ kind: 'list' });
    expect(http.sent.filter(({ gateway }) => gateway === 0)).toHaveLength(1);
  });

  it('stays in its region until that fails, and records which region served it', () => {
    let isDown = false;
    const headers = { 'served-by': 'zone=a; node=a1', 'consistency-achieved': 'quorum; zones=a,b; fallback=no' };
    const script = (gateway: number) => (isDown && gateway > 0 ? refused : answer(200, { headers }));
    const { perform, recorder, claims } = scene(script, { home: 2 }, undefined, ['us', 'eu', 'eu']);
    for (isDown of [false, false, false, true]) perform(ADD);
    expect(recorder.operations.map(({ regions }) => regions?.join())).toEqual(['eu', 'eu', 'eu', 'us']);
    expect(claims.at(-1)).toMatchObject({ servedBy: 'zone=us/a; node=us/a1', achieved: 'quorum; zones=us/a,us/b; fallback=no' });
  });

  it('sends a slow read to another zone as well, and takes the first answer', () => {
    const { http, perform } = scene((gateway) =>
      gateway === 0 ? answer(200, { afterMs: 151, body: '{"items":[{"filmId":"slow"}]}' }) : 'never',
    );
    const sample = perform({ kind: 'list' });
    expect([sample.ok, sample.attempts, sample.endMs - sample.dueMs]).toEqual([true, 2, 151]);
    expect(http.sent.map(({ isCancelled }) => isCancelled)).toEqual([false, true]);
  });

  it('reports the answer to each attempt, but only for failed or slow operations', () => {
    const refusing = scene((gateway) =>
      gateway === 2 ? answer(200, { afterMs: 70 }) : problem(503, 'STORE_QUORUM_UNAVAILABLE'),
    );
    expect(refusing.perform(ADD)).toMatchObject({ ok: true, level: 'QUORUM' });
    expect(refusing.perform(ADD).trail).toBeUndefined();
    const [late, failing] = [
      scene((gateway) => (gateway === 1 ? answer(200, { afterMs: 60 }) : 'never')),
      scene(() => problem(503, 'STORE_READ_ONLY'), { kind: 'zone', fallback: 'ONE' }),
    ];
    expect(late.perform(ADD).trail).toMatchObject([
      { gateway: 0, said: null, sentMs: 0, endMs: 150 },
      { gateway: 1, said: '200', sentMs: 150 },
    ]);
    expect(failing.perform({ kind: 'list' })).toMatchObject({
      ok: false,
      level: 'QUORUM, ONE',
      trail: [{ gateway: 0, said: '503 STORE_READ_ONLY' }],
    });
  });

  it('measures latency from when an operation was due, not from when it was sent', () => {
    const { clock, perform } = scene(() => list());
    clock.advance(500);
    const { dueMs, endMs } = perform({ kind: 'list' }, 100);
    expect([dueMs, endMs - dueMs]).toEqual([100, 402]);
  });

  it('gives up after a timeout, or sooner when every gateway refuses', () => {
    const hung = scene(() => 'never');
    expect(hung.perform({ kind: 'list' })).toMatchObject({ ok: false, status: null, endMs: DEFAULT_PATIENCE.giveUpMs });
    expect(hung.http.sent.every(({ isCancelled }) => isCancelled)).toBe(true);
    expect(hung.clock.pending).toBe(0);
    const refusing = scene(() => problem(503, 'STORE_QUORUM_UNAVAILABLE'));
    expect(refusing.perform(ADD)).toMatchObject({ ok: false, attempts: 9, status: 503, code: 'STORE_QUORUM_UNAVAILABLE' });
    expect(refusing.recorded()).toEqual([{ kind: 'add', outcome: 'refused' }]);
  });
});

describe('a write', () => {
  it('of unknown outcome is repeated with its Retry-Token as the same operation', () => {
    const uncertain = problem(503, 'STORE_WRITE_UNCERTAIN', { 'retry-token': 't1' });
    const { http, perform, recorded } = scene((_, attempt) => (attempt === 1 ? uncertain : answer(200)));
    expect(perform(ADD)).toMatchObject({ ok: true, attempts: 2 });
    expect(http.sent.map(({ request }) => request.headers['retry-token'])).toEqual([undefined, 't1']);
    expect(recorded()).toEqual([{ kind: 'add', outcome: 'acknowledged' }]);
  });

  it('that is lost without a token counts as a second operation when repeated', () => {
    for (const first of [lost, 'never'] as const) {
      const { perform, recorded, http } = scene((_, attempt) => (attempt === 1 ? first : answer(200)));
      expect(perform(ADD)).toMatchObject({ ok: true, attempts: 2 });
      expect(recorded()).toEqual([
        { kind: 'add', outcome: 'unknown' },
        { kind: 'add', outcome: 'acknowledged' },
      ]);
      expect(http.sent[0]!.isCancelled).toBe(first === 'never');
    }
  });

  it('is refused if it was never sent or always refused, and unknown if it may have taken effect', () => {
    expect(scene(() => refused, { kind: 'zone' }).recorded()).toEqual([]);
    for (const [script, outcome] of [
      [refused, 'refused'],
      [lost, 'unknown'],
      [problem(503, 'STORE_WRITE_UNCERTAIN', { 'retry-token': 't' }), 'unknown'],
      [problem(409, 'LIST_FULL'), 'refused'],
    ] as const) {
      const { perform, recorded } = scene(() => script, { kind: 'zone' });
      perform(ADD);
      expect(recorded()).toEqual([{ kind: 'add', outcome }]);
    }
  });

  it('that is invalid fails, except for a move of a film that is not in the list', () => {
    const { perform } = scene(() => problem(404, 'ITEM_NOT_FOUND'));
    expect(perform({ kind: 'move', film: 'x' })).toMatchObject({ ok: true, attempts: 1, status: 404 });
    expect(perform({ kind: 'remove', film: 'x' })).toMatchObject({ ok: false, attempts: 1, status: 404 });
    expect(scene(() => problem(400, 'SESSION_TOKEN_INVALID')).perform({ kind: 'list' })).toMatchObject({
      ok: false,
      attempts: 1,
      code: 'SESSION_TOKEN_INVALID',
    });
  });
});

describe('a zone client', () => {
  it('asks its own gateway, once, however long that takes', () => {
    const { http, perform } = scene(() => answer(200, { afterMs: 2_000 }), { kind: 'zone', home: 2 });
    expect(perform({ kind: 'list' })).toMatchObject({ ok: true, attempts: 1, zone: 2 });
    expect(http.sent.map(({ gateway }) => gateway)).toEqual([2]);
    const failing = scene(() => lost, { kind: 'zone' });
    expect(failing.perform({ kind: 'list' })).toMatchObject({ ok: false, attempts: 1 });
  });
});

describe('the recorded history', () => {
  const given = {
    headers: {
      'session-token': 's1',
      'consistency-achieved': 'session; replicas=1/3; zones=zone-a; fallback=no; token-ahead=no',
      'served-by': 'zone=zone-a; gateway=g; node=a1',
    },
  };

  it('shows whether the session token was sent back and honoured', () => {
    const { http, perform, recorder, claims } = scene(() => answer(200, given), {
      keepsToken: true,
      readLevel: 'SESSION',
      writeLevel: 'SESSION',
    });
    perform(ADD);
    perform({ kind: 'list' });
    expect(http.sent.map(({ request }) => request.headers['session-token'])).toEqual([undefined, 's1']);
    expect(recorder.operations.map(({ keptToken }) => keptToken)).toEqual([true, true]);
    expect(claims[1]).toMatchObject({
      kind: 'list',
      asked: 'SESSION',
      fallback: null,
      gateway: 1,
      servedBy: 'zone=zone-a; gateway=g; node=a1',
    });
    const ahead = scene(
      () => answer(200, { headers: { 'session-token': 's', 'consistency-achieved': 'session; token-ahead=yes' } }),
      { keepsToken: true },
    );
    ahead.perform(ADD);
    expect(ahead.recorder.operations[0]).toMatchObject({ keptToken: false });
  });

  it('starts a new session after a response with token-ahead=yes', () => {
    const ahead = { headers: { 'session-token': 's2', 'consistency-achieved': 'session; token-ahead=yes' } };
    const responses = [given, given, ahead, given, given];
    const { perform, recorder } = scene(() => answer(200, responses.shift()), { keepsToken: true });
    while (responses.length > 0) perform({ kind: 'list' });
    const sessions = Map.groupBy(recorder.operations, ({ session }) => session);
    expect([...sessions.values()].map(({ length }) => length)).toEqual([3, 2]);
  });

  it('gives a read the level that it fell back to', () => {
    const fell = {
      headers: { 'consistency-achieved': 'one; replicas=1/3; zones=zone-a; fallback=yes; token-ahead=no' },
      body: '{"items":[{"filmId":"x"},{"filmId":"y"}]}',
    };
    const { http, perform, recorder } = scene(() => answer(200, fell), { fallback: 'ONE' });
    perform({ kind: 'list' });
    expect(http.sent[0]!.request.headers['consistency']).toBe('quorum, one');
    expect(recorder.operations).toMatchObject([{ kind: 'read', level: 'ONE', films: ['x', 'y'], outcome: 'acknowledged' }]);
  });
});

describe("a team's own route", () => {
  const route = { method: 'POST', path: '/v1/users/{user}/seen/{film}', body: '{"id":"{film}"}', okStatuses: [409] } as const;
  const SEEN: Action = { kind: 'route:seen', route: { ...route, okStatuses: [...route.okStatuses] }, film: 'x' };

  it('is sent for the user and film, and stays out of the history, the claims and the session', () => {
    const headers = { 'session-token': 's', 'consistency-achieved': 'level=one' };
    const { http, perform, recorded, claims, device } = scene(() => answer(200, { headers }), { keepsToken: true });
    expect(perform(SEEN)).toMatchObject({ kind: 'route:seen', ok: true, degraded: false });
    expect(http.sent[0]!.request).toEqual({ method: 'POST', path: '/v1/users/ann/seen/x', headers: {}, body: '{"id":"x"}' });
    expect([recorded(), claims, device.token]).toEqual([[], [], null]);
  });

  it.each([
    [answer(200, { body: '{"rows":[{"degraded":true}]}' }), { ok: true, degraded: true }],
    [problem(409, 'REQUEST_CONFLICT'), { ok: true, degraded: false }],
    [problem(404, 'ROUTE_UNKNOWN'), { ok: false, status: 404, code: 'ROUTE_UNKNOWN' }],
  ])('is judged by its response: %#', (response, sample) => expect(scene(() => response).perform(SEEN)).toMatchObject(sample));
});

it('with a trace prefix, each request has a new trace id that starts with it', () => {
  const { http, perform } = scene(() => list(), {}, '0123456789abcdef');
  for (const action of [ADD, { kind: 'home' } as const]) perform(action);
  const parents = http.sent.map(({ request }) => request.headers['traceparent']);
  const valid = expect.stringMatching(/^00-0123456789abcdef[0-9a-f]{16}-[0-9a-f]{16}-00$/);
  expect([parents, new Set(parents).size]).toEqual([[valid, valid], 2]);
});
