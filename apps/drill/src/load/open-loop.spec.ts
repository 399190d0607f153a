import { HistoryRecorder } from '@app/history';
import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { answer, ScriptedHttp, type Scripted } from '../testing/scripted-http.js';
import { closedLoop } from './closed-loop.js';
import { PAGE } from './action.js';
import { DEFAULT_PATIENCE } from './device.js';
import { StallDetector } from './stall-detector.js';
import { DEFAULT_MIX, type LoadPlan } from './load-plan.js';
import { OpenLoop } from './open-loop.js';
import { Population } from './population.js';
import type { Sample } from './sample.js';

const PLAN: LoadPlan = {
  seed: 1,
  gateways: [['a'], ['b'], ['c']],
  userPrefix: 'u-',
  users: 20,
  skew: 0.8,
  listSize: 5,
  mix: DEFAULT_MIX,
  roamingShare: 0.5,
  readBackShare: 0.3,
  patience: DEFAULT_PATIENCE,
  watchersPerZone: 0,
  process: 'poisson',
  ratePerS: 200,
  durationMs: 5_000,
};

function ran(script: (gateway: number, atMs: number) => Scripted, plan: Partial<LoadPlan> = {}) {
  const clock = new SimClock();
  const random = new SeededRandom(7);
  const http = new ScriptedHttp(clock, (gateway, _, atMs) => script(gateway, atMs));
  const recorder = new HistoryRecorder(() => clock.monotonicMs());
  const all = { ...PLAN, ...plan };
  const population = new Population(
    all,
    { http, clock, recorder, gateways: 3, patience: all.patience, onClaim: () => {} },
    random,
  );
  const samples: Sample[] = [];
  const loop = new OpenLoop({ plan: all, population, clock, random, onSample: (sample) => samples.push(sample) });
  let isDone = false;
  loop.start(() => (isDone = true));
  clock.runUntil(() => isDone, 60_000);
  expect(isDone).toBe(true);
  return { clock, http, recorder, samples, loop };
}

it('several generators together send the same requests as one, and no two share a user', () => {
  const requestsOf = (plan: Partial<LoadPlan>) =>
    ran(() => answer(200), { ...plan, readBackShare: 0 }).http.sent.map(({ atMs, request }) => ({
      user: request.path.split('/')[3],
      line: `${atMs.toFixed(3)} ${request.method} ${request.path}`,
    }));
  const shares = [0, 1, 2].map((generatorIndex) => requestsOf({ generators: 3, generatorIndex }));
  const whole = requestsOf({});
  const linesOf = (requests: typeof whole) => requests.map(({ line }) => line).sort();
  const usersIn = (requests: typeof whole) => new Set(requests.map(({ user }) => user)).size;
  expect(linesOf(shares.flat())).toEqual(linesOf(whole));
  expect(shares.reduce((sum, share) => sum + usersIn(share), 0)).toBe(usersIn(whole));
  for (const share of shares) expect(share.length).toBeGreaterThan(whole.length / 5);
});

describe('an open loop', () => {
  it('keeps its rate whatever the answers, and measures latency from when requests were due', () => {
    const well = ran(() => answer(200));
    const stalled = ran((_, atMs) => answer(200, { afterMs: atMs > 1_000 && atMs < 2_000 ? 2_000 - atMs : 2 }), {
      roamingShare: 0,
      readBackShare: 0,
    });
    expect(well.loop.sent).toBeGreaterThan(900);
    expect(Math.abs(stalled.loop.sent - well.loop.sent)).toBeLessThan(100);
    const hit = stalled.samples.filter(({ dueMs }) => dueMs > 1_000 && dueMs < 2_000);
    expect(hit.length).toBeGreaterThan(150);
    for (const { dueMs, endMs } of hit) expect(endMs - dueMs).toBeGreaterThanOrEqual(2_000 - dueMs - 1);
    expect(stalled.loop.inFlight).toBe(0);
  });

  it('reads an add of a roaming device back through the next zone, in the same session', () => {
    const { recorder, http } = ran(() => answer(200), {
      mix: { list: 0, add: 1, remove: 0, move: 0, home: 0 },
      roamingShare: 1,
      readBackShare: 1,
      ratePerS: 20,
    });
    const adds = recorder.operations.filter(({ kind }) => kind === 'add');
    expect(recorder.operations.filter(({ kind }) => kind === 'read')).toHaveLength(adds.length);
    for (const [index, { session, user, endMs }] of adds.entries()) {
      const read = recorder.operations.find((one) => one.kind === 'read' && one.session === session && one.startMs >= endMs!);
      expect([index, read?.user]).toEqual([index, user]);
    }
    for (let index = 0; index + 1 < 20; index += 2)
      expect(http.sent[index + 1]!.gateway).toBe((http.sent[index]!.gateway + 1) % 3);
  });

  it('gives a device one operation at a time', () => {
    const { recorder } = ran(() => answer(200, { afterMs: 300 }), { roamingShare: 0, ratePerS: 400, durationMs: 2_000 });
    for (const operations of Map.groupBy(recorder.operations, ({ session }) => session).values()) {
      const gapsMs = operations.slice(1).map(({ startMs }, index) => startMs - operations[index]!.endMs!);
      expect(Math.min(0, ...gapsMs)).toBe(0);
    }
  });

  it('sends the same requests at the same times for the same seed, however fast the answers', () => {
    const asked = (afterMs: number) =>
      ran(() => answer(200, { afterMs }), { roamingShare: 0 }).http.sent.map(({ atMs, request }) => [
        atMs,
        request.method,
        request.path,
      ]);
    expect(asked(2).length).toBeGreaterThan(900);
    expect(asked(90)).toEqual(asked(2));
  });

  it('never lets a list grow beyond a page', () => {
    const { recorder } = ran(() => answer(200), {
      users: 1,
      listSize: 200,
      mix: { list: 0, add: 1, remove: 0, move: 0, home: 0 },
      ratePerS: 400,
    });
    const films = new Set(
      recorder.operations.flatMap((operation) => (operation.kind === 'add' && operation.user === 'u-0' ? [operation.film] : [])),
    );
    expect([...films].filter((film) => film.startsWith('kept-'))).toHaveLength(PAGE - 400);
    expect(films.size).toBeLessThanOrEqual(PAGE);
  });

  it('uses some lists only at LINEARIZABLE, and some users far more than others', () => {
    const { recorder } = ran(() => answer(200), { durationMs: 20_000 });
    const ones = recorder.operations.filter(({ user }) => user.includes('one-'));
    expect(ones.length).toBeGreaterThan(20);
    for (const { user, level } of recorder.operations) expect(level === 'LINEARIZABLE').toBe(user.includes('one-'));
    const times = (user: string): number => recorder.operations.filter((operation) => operation.user === user).length;
    expect(times('u-0')).toBeGreaterThan(3 * times('u-15'));
  });
});

it('a closed loop keeps a fixed number in flight, and reports how many succeeded in what time', () => {
  const clock = new SimClock();
  let inFlight = 0;
  let most = 0;
  let result: number[] = [];
  const one = (ended: (ok: boolean) => void): void => {
    most = Math.max(most, ++inFlight);
    clock.after(10, () => (inFlight--, ended(true)));
  };
  closedLoop(4, 1_000, clock, one, (ok, tookMs) => (result = [ok, tookMs]));
  clock.advance(2_000);
  expect([most, inFlight, result]).toEqual([4, 0, [400, 1_000]]);
});

it('the stall detector reports when the event loop was late', () => {
  const clock = new SimClock();
  let lateMs = 0;
  const late = {
    wallMs: () => 0,
    monotonicMs: () => clock.monotonicMs(),
    after: (ms: number, task: () => void) => clock.after(ms + lateMs, task),
  };
  const meter = new StallDetector(late);
  meter.start();
  clock.advance(50);
  lateMs = 60;
  clock.advance(5);
  lateMs = 15;
  clock.advance(200);
  meter.stop();
  expect(meter.stalls).toHaveLength(1);
  expect(meter.stalls[0]!.toMs - meter.stalls[0]!.fromMs).toBe(60);
  expect(clock.pending).toBe(0);
});
