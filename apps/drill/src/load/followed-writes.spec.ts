import { HistoryRecorder } from '@app/history';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { judge } from '../judge/verdict.js';
import { evidence, kill, span } from '../testing/made-up-run.js';
import { answer, problem, type Scripted, ScriptedHttp } from '../testing/scripted-http.js';
import type { OwnRoute } from './action.js';
import { DEFAULT_PATIENCE, type Device } from './device.js';
import { FollowedWrites } from './followed-writes.js';
import type { Sample } from './sample.js';

const UNSAVE: OwnRoute = { method: 'DELETE', path: '/{user}/{film}', okStatuses: [] };
const SAVE: OwnRoute = {
  ...UNSAVE,
  method: 'PUT',
  readBack: { path: '/{user}/{film}', expect: { status: 200 }, withinMs: 1_000 },
};
const ABSENT = problem(404, 'ITEM_NOT_FOUND');

const PING: OwnRoute = { method: 'POST', path: '/ping', okStatuses: [] };
const BUSY = problem(503, 'OVERLOADED');
const lostAfter5s = (atMs: number): Scripted => (atMs < 5_000 ? answer(200) : ABSENT);

/** Sends the writes, each at its second, and ends the drill after 10 s. The fault is undone after 5 s. */
async function drilled(read: (atMs: number) => Scripted, ...sent: [atS: number, name: string, route: OwnRoute, film?: string][]) {
  const clock = new SimClock();
  const http = new ScriptedHttp(clock, (_, __, atMs) => read(atMs));
  const recorder = new HistoryRecorder(() => 0);
  const writes = new FollowedWrites({ http, clock, recorder, gateways: 1, patience: DEFAULT_PATIENCE, onClaim: () => {} });
  const device = { profile: { user: 'ann', home: 0 } } as Device;
  const pass = async (seconds: number): Promise<void> => {
    for (let step = 0; step < 10 * seconds; step++) await new Promise((resolve) => setImmediate(resolve, clock.advance(100)));
  };
  for (let second = 0; second < 10; second++) {
    const acknowledged = { ok: true, status: 200, attempts: 1, endMs: 1_000 * second + 1, traceId: 't1' } as Sample;
    for (const [atS, name, route, film = 'x'] of sent)
      if (atS === second) writes.begin(device, { kind: `route:${name}`, route, film })(acknowledged);
    await pass(1);
  }
  const [checks] = await Promise.all([writes.finish(async () => {}), pass(30)]);
  const spans = [{ ...span(kill, 0, 0), healMs: 5_000 }];
  const plan = { ...evidence().plan, routes: Object.fromEntries(sent.map(([, name, route]) => [name, route])) };
  const verdict = judge(evidence({ more: { plan, spans, checks: { ...checks, valuesChecked: 1, hasVariedValues: true } } }));
  return {
    findings: checks.findings,
    followed: checks.routeWrites.map(({ isFollowed }) => isFollowed),
    gaps: verdict.faultsOfTheDrill.filter((gap) => gap.includes('the route')).join(),
    notChecked: verdict.notChecked.filter((sentence) => /(write|writes) of the route/.test(sentence)).join(),
    unread: verdict.figures['afterwards.unread'],
  };
}

async function followed(read: (atMs: number) => Scripted, other?: { route: OwnRoute; film: string }) {
  const others = other === undefined ? [] : [[0, 'other', other.route, other.film] as [0, string, OwnRoute, string]];
  const run = await drilled(read, [0, 'save', SAVE], ...others);
  return { findings: run.findings, isFollowed: run.followed[0] };
}

it('waits for an effect as long as the route allows', async () => {
  expect(await followed((atMs) => (atMs < 900 ? ABSENT : answer(200)))).toEqual({ findings: [], isFollowed: true });
  expect((await followed((atMs) => (atMs < 2_000 ? ABSENT : answer(200)))).findings).toMatchObject([
    { user: 'ann', atMs: 0, traceId: 't1', what: expect.stringContaining('after the write, the response to GET /ann/x has') },
  ]);
});

it('notices an effect that is gone at the end', async () =>
  expect((await followed((atMs) => (atMs < 5_000 ? answer(200) : ABSENT))).findings).toMatchObject([
    { what: expect.stringMatching(/at the end of the drill.*"lasts": false/) },
  ]));

it('does not judge a write that another may have undone, or whose read fails', async () => {
  const unjudged = { findings: [], isFollowed: false };
  expect(await followed(() => ABSENT, { route: UNSAVE, film: 'x' })).toEqual(unjudged);
  expect(await followed(() => ABSENT, { route: { ...UNSAVE, path: '/{user}' }, film: 'y' })).toEqual(unjudged);
  expect(await followed(() => problem(503, 'OVERLOADED'))).toEqual(unjudged);
  expect((await followed(() => ABSENT, { route: UNSAVE, film: 'y' })).findings).toHaveLength(1);
});

const CLEAN = { findings: [], gaps: '', notChecked: '', unread: 0 };
const NO_REREAD = expect.stringMatching(/no write of the route save from before the undo was read again.*"writes"/);

it('is inconclusive unless it reads a write from before the undo again', async () => {
  expect(await drilled(() => answer(200), [0, 'save', SAVE])).toMatchObject(CLEAN);
  expect(await drilled(lostAfter5s, [0, 'save', SAVE], [2, 'ping', PING])).toMatchObject({
    gaps: NO_REREAD,
    notChecked: expect.stringContaining('did not read 1 of 1 write of the route save again'),
  });
  expect((await drilled(() => answer(200), [6, 'save', SAVE])).gaps).toEqual(NO_REREAD);
  // The repetition would hide the loss of the first write.
  expect((await drilled(() => answer(200), [0, 'save', SAVE], [6, 'save', SAVE])).gaps).toEqual(NO_REREAD);
});

it.each([
  [['saved'], [], 1],
  [['saved'], ['pings'], 1],
  [['saved'], ['pings', 'saved'], 0],
  [['saved'], undefined, 0],
  [[], [], 0],
])('lets only routes that may share data interfere: %j and %j', async (saves, pings, losses) => {
  const run = await drilled(lostAfter5s, [0, 'save', { ...SAVE, writes: saves }], [2, 'ping', { ...PING, writes: pings }]);
  expect(run.findings).toHaveLength(losses);
});

it('retries a final read, and counts it if it keeps failing', async () => {
  const failingUntil = (untilMs: number) => (atMs: number) => (atMs > 5_000 && atMs < untilMs ? BUSY : answer(200));
  expect(await drilled(failingUntil(Infinity), [0, 'save', SAVE])).toMatchObject({ unread: 1, gaps: NO_REREAD });
  expect(await drilled(failingUntil(18_000), [0, 'save', SAVE])).toMatchObject(CLEAN);
});

it('checks an effect that need not last only after the write', async () => {
  const view = { ...SAVE, readBack: { ...SAVE.readBack!, lasts: false } };
  expect(await drilled(lostAfter5s, [0, 'view', view])).toMatchObject({
    ...CLEAN,
    notChecked: expect.stringContaining('whether the writes of the route view lasted'),
  });
  expect((await drilled(() => ABSENT, [0, 'view', view])).findings).toHaveLength(1);
});

it('does not count a write whose effect an earlier one already had', async () => {
  const agree = { ...PING, readBack: { ...SAVE.readBack!, path: '/{user}' } };
  expect(await drilled(() => answer(200), [0, 'agree', agree, 'x'], [2, 'agree', agree, 'y'])).toMatchObject({
    followed: [true, false],
    gaps: '',
    notChecked: expect.stringContaining('could not follow 1 of 2 writes of the route agree'),
  });
  const unsave = { ...UNSAVE, readBack: { ...SAVE.readBack!, expect: { status: 404 } } };
  const read = (atMs: number): Scripted => (atMs >= 2_000 && atMs < 3_000 ? ABSENT : answer(200));
  const run = await drilled(read, [0, 'save', SAVE], [1, 'save', SAVE], [2, 'unsave', unsave], [3, 'save', SAVE]);
  expect(run.followed).toEqual([true, false, true, true]);
});
