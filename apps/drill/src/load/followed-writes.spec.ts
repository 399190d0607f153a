import { HistoryRecorder } from '@app/history';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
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

/** Saves the film x at the time 0, and ends the drill after 10 s. */
async function followed(read: (atMs: number) => Scripted, other?: { route: OwnRoute; film: string }) {
  const clock = new SimClock();
  const http = new ScriptedHttp(clock, (_, __, atMs) => read(atMs));
  const recorder = new HistoryRecorder(() => 0);
  const writes = new FollowedWrites({ http, clock, recorder, gateways: 1, patience: DEFAULT_PATIENCE, onClaim: () => {} });
  const device = { profile: { user: 'ann', home: 0 } } as Device;
  const acknowledged = { ok: true, status: 200, attempts: 1, endMs: 1, traceId: 't1' } as Sample;
  writes.begin(device, { kind: 'route:save', route: SAVE, film: 'x' })(acknowledged);
  if (other !== undefined) writes.begin(device, { kind: 'route:other', ...other })(acknowledged);
  const tenSeconds = async (): Promise<void> => {
    for (let step = 0; step < 100; step++) await new Promise((resolve) => setImmediate(resolve, clock.advance(100)));
  };
  await tenSeconds();
  const [{ findings, routeWrites }] = await Promise.all([writes.finish(async () => {}), tenSeconds()]);
  return { findings, isFollowed: routeWrites[0]!.isFollowed };
}

it('waits for an effect as long as the route allows', async () => {
  expect(await followed((atMs) => (atMs < 900 ? ABSENT : answer(200)))).toEqual({ findings: [], isFollowed: true });
  expect((await followed((atMs) => (atMs < 2_000 ? ABSENT : answer(200)))).findings).toMatchObject([
    { user: 'ann', atMs: 0, traceId: 't1', what: expect.stringContaining('after the write, the response to GET /ann/x has') },
  ]);
});

it('notices an effect that is gone at the end', async () =>
  expect((await followed((atMs) => (atMs < 5_000 ? answer(200) : ABSENT))).findings).toMatchObject([
    { what: expect.stringContaining('at the end of the drill') },
  ]));

it('does not judge a write that another may have undone, or whose read fails', async () => {
  const unjudged = { findings: [], isFollowed: false };
  expect(await followed(() => ABSENT, { route: UNSAVE, film: 'x' })).toEqual(unjudged);
  expect(await followed(() => ABSENT, { route: { ...UNSAVE, path: '/{user}' }, film: 'y' })).toEqual(unjudged);
  expect(await followed(() => problem(503, 'OVERLOADED'))).toEqual(unjudged);
  expect((await followed(() => ABSENT, { route: UNSAVE, film: 'y' })).findings).toHaveLength(1);
});
