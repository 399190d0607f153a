import { HistoryRecorder } from '@app/history';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import type { FaultSpan } from '../faults/fault-injector.js';
import { judge } from '../judge/verdict.js';
import { evidence, kill, madeUpReport, span, START_MS } from '../testing/made-up-run.js';
import { answer, problem, refused, type Scripted, ScriptedHttp } from '../testing/scripted-http.js';
import { PLAIN_USERS, type LoadPlan } from './load-plan.js';
import { PlainDevice } from './plain-devices.js';
import { plainUsers } from './population.js';

const FAULT = { fromMs: 5_000, toMs: 12_000 };

interface Fault {
  /** What the gateway of zone-b does with a write during the fault. */
  readonly response?: Scripted;
  /** The time after which such a write is applied, or until the end of the fault. By default, it is never applied. */
  readonly applies?: { readonly afterMs: number | 'fault'; readonly method?: string };
  readonly plan?: Partial<LoadPlan>;
}

/** Runs the plain devices for 20 s, and then reads their lists. */
function run({ response = 'never', applies, plan: more }: Fault = {}) {
  const clock = new SimClock();
  clock.advance(START_MS);
  const stored = new Set<string>();
  const http = new ScriptedHttp(clock, (gateway, { method, path }, atMs) => {
    const apply = (): void => {
      if (method === 'PUT') stored.add(path);
      else stored.delete(path);
    };
    const leftMs = START_MS + FAULT.toMs - atMs;
    if (gateway !== 1 || atMs < START_MS + FAULT.fromMs || leftMs <= 0) {
      apply();
      return answer(200);
    }
    if (applies && (applies.method ?? method) === method)
      clock.after(applies.afterMs === 'fault' ? leftMs : applies.afterMs, apply);
    return response;
  });
  const recorder = new HistoryRecorder(() => clock.monotonicMs());
  const plan = { ...evidence().plan, ...more, requestTimeoutMs: 2_000 };
  const devices = plainUsers(plan).map((user, index) => new PlainDevice(user, index, plan, { http, clock, recorder }));
  for (const device of devices) device.start();
  clock.advance(19_999);
  let stopped = 0;
  for (const device of devices) device.stop(() => stopped++);
  clock.advance(2_000);
  expect([stopped, clock.pending]).toEqual([PLAIN_USERS, 0]);
  for (const user of plainUsers(plan)) {
    for (const session of ['afterwards-0', 'afterwards-1']) {
      const read = recorder.beginRead({ session, user, level: 'QUORUM' });
      read.films = [...stored].filter((path) => path.includes(`/${user}/`)).map((path) => path.split('/').at(-1)!);
      recorder.ended(read, 'acknowledged');
    }
  }
  return { sent: http.sent, history: recorder.operations };
}

const ONE_ZONE = [span(kill, FAULT.fromMs, FAULT.toMs)];
const figuresOf = (fault: Fault, spans: readonly FaultSpan[] = ONE_ZONE) =>
  judge(evidence({ history: run(fault).history, spans })).figures;

describe('plain devices', () => {
  it('send no token and no expiry, and close the connection after a second', () => {
    const tokens = { 'retry-token': 'r', 'session-token': 's' };
    for (const { request } of run({ response: problem(504, 'STORE_WRITE_TIMEOUT', tokens) }).sent)
      expect(request.headers).toEqual({ consistency: 'quorum' });
    const { sent, history } = run();
    const abandoned = history.filter(({ outcome }) => outcome === 'unknown');
    expect(new Set(abandoned.map(({ startMs, endMs }) => Math.round(endMs! - startMs)))).toEqual(new Set([1_000]));
    expect(sent.filter(({ isCancelled }) => isCancelled)).toHaveLength(abandoned.length);
  });

  it('send 12 writes per second even during a fault, and at most a fifth of the rate', () => {
    for (const response of ['never', refused, answer(200)] as const) expect(run({ response }).sent).toHaveLength(12 * 20);
    expect(run({ plan: { ratePerS: 15 } }).sent).toHaveLength(3 * 20);
  });

  it('stay in one region', () => {
    const { sent } = run({ plan: { gateways: [['a'], ['b'], ['c'], ['d']], regions: ['us', 'us', 'eu', 'eu'] } });
    const gatewaysOf = (user: string) =>
      new Set(sent.filter(({ request }) => request.path.includes(user)).map((one) => one.gateway));
    expect([gatewaysOf('plain-0'), gatewaysOf('plain-1')]).toEqual([new Set([0, 1]), new Set([2, 3])]);
  });
});

describe('the verdict on late writes', () => {
  it.each(['PUT', 'DELETE'])('fails if an abandoned %s is applied when the fault ends', (method) => {
    const report = madeUpReport({ history: run({ applies: { afterMs: 'fault', method } }).history, spans: ONE_ZONE });
    expect(report).toMatchObject({ outcome: 'failed', answers: { promises: 'broken' } });
    expect(new Set(report.violations.map(({ rule }) => rule))).toEqual(new Set(['late-write']));
    // Each list is read twice, but a write counts once.
    expect(report.figures['promises.lateWrites']).toBe(new Set(report.violations.map(({ operations }) => operations[0])).size);
  });

  it.each([
    ['dropped', {}],
    ['applied within the request timeout', { applies: { afterMs: 2_990 } }],
  ])('passes if abandoned writes are %s', (_, fault) => {
    const figures = figuresOf(fault);
    expect(figures['promises.lateWrites']).toBe(0);
    expect(figures['plain.abandonedWrites']).toBeGreaterThan(10);
  });

  it.each([
    ['two faulty zones', span(kill, 0, 20_000, ['zone-c'])],
    ['overload', span({ kind: 'load', factor: 5 }, 0, 20_000, [])],
  ])('ignores the writes that were abandoned under %s', (_, other) => {
    const figures = figuresOf({ applies: { afterMs: 'fault' } }, [...ONE_ZONE, other]);
    expect(figures).toMatchObject({ 'promises.lateWrites': 0, 'plain.abandonedWrites': 0 });
  });
});
