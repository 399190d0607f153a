import { EventEmitter } from 'node:events';
import { TriptychError } from '@app/contracts';
import { countingSessionMemory } from '@app/list-store/testing';
import { readFilms } from '@app/films';
import { FakeServices } from '@app/films/testing';
import { EMPTY, NEVER, type Observable } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { Readiness } from '../health/readiness.js';
import { homeOver } from '../../../../apps/gateway/src/testing/home-over.js';
import { warmUpHome } from '../../../../apps/gateway/src/home/home-warm-up.js';
import { serviceLayerOver } from '../../../../apps/gateway/src/testing/request-services.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { FeatureWork } from './background-work.js';
import { untilWarm, WarmUp } from './warm-up.js';

let fakes: FakeServices;
let unavailable: TriptychError | null;
let warmUp: WarmUp;
let home$: Observable<never>;
beforeEach(() => {
  fakes = new FakeServices();
  fakes.catalog(...readFilms().slice(0, 60));
  unavailable = null;
  const layer = serviceLayerOver(fakes);
  warmUp = new WarmUp(fakes.clock, () => unavailable);
  home$ = warmUpHome(layer, homeOver(layer), countingSessionMemory);
});

/** Advances the clock until the warm-up is over, and returns the elapsed time in ms. */
function tookMs(): number {
  const startMs = fakes.clock.monotonicMs();
  while (!warmUp.isOver && fakes.clock.monotonicMs() - startMs < 60_000) fakes.clock.advance(1);
  return fakes.clock.monotonicMs() - startMs;
}

describe('the warm-up of a gateway', () => {
  it('ends with the first whole page', () => {
    warmUp.begin(EMPTY, home$);
    expect(warmUp.isOver).toBe(false);
    expect(tookMs()).toBeLessThan(20);
    expect(fakes.calls('rows.films').made).toBeGreaterThan(10);
  });

  it('reads lists that take longer than a page has time', () => {
    fakes.slow('rows.films', 200);
    warmUp.begin(EMPTY, home$);
    fakes.clock.advance(1_000);
    expect([warmUp.isOver, fakes.calls('bookmarks.lookup').made]).toEqual([false, 0]);
    fakes.healed();
    expect(tookMs()).toBeLessThan(3_000);
  });

  it('begins when the store can be reached', () => {
    unavailable = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
    warmUp.begin(EMPTY, home$);
    fakes.clock.advance(30_000);
    expect([warmUp.isOver, fakes.calls('rows.rows').made]).toEqual([false, 0]);
    unavailable = null;
    expect(tookMs()).toBeLessThan(200);
  });

  it('ends after five seconds, whatever is down', () => {
    fakes.hanging('ratings');
    warmUp.begin(EMPTY, home$);
    expect(tookMs()).toBe(5_000);
  });

  it('rehearses adds and lists first, for at most eight seconds', () => {
    warmUp.begin(NEVER, home$);
    fakes.clock.advance(7_999);
    expect([warmUp.isOver, fakes.calls('rows.rows').made]).toEqual([false, 0]);
    expect(tookMs()).toBeLessThan(20);
  });

  it('can be ended, and leaves nothing behind', () => {
    fakes.hanging('rows');
    warmUp.begin(EMPTY, home$)();
    fakes.clock.advance(1);
    expect(fakes.clock.pending).toBe(0);
  });
});

it('a gateway is not ready before', async () => {
  const gateway = await testGateway();
  gateway.store.delayMs = 1;
  const ofGateway = new WarmUp(gateway.clock, () => null);
  gateway.app.get(Readiness).waitFor(ofGateway);
  ofGateway.begin(EMPTY, gateway.app.get(FeatureWork).warmUp$);
  const ready = await gateway.ask('GET', '/health/ready');
  expect([ready.status, ready.body.code]).toEqual([503, 'GATEWAY_STARTING']);
  for (let ms = 0; ms < 300 && !ofGateway.isOver; ms++) gateway.clock.advance(1);
  expect((await gateway.ask('GET', '/health/ready')).status).toBe(200);
  await gateway.close();
});

describe('the port of a starting gateway', () => {
  it.each([
    { when: 'after the warm-up', connectedMs: 500, warmMs: 4_000, openMs: 4_000 },
    { when: 'after a short warm-up', connectedMs: 100, warmMs: 600, openMs: 600 },
    { when: 'without a store', connectedMs: Infinity, warmMs: Infinity, openMs: 2_000 },
  ])('opens $when', ({ connectedMs, warmMs, openMs }) => {
    const startMs = fakes.clock.monotonicMs();
    const elapsedMs = () => fakes.clock.monotonicMs() - startMs;
    const readiness = {
      get isWarm() {
        return elapsedMs() >= warmMs;
      },
      unavailableReason: () => (elapsedMs() >= connectedMs ? null : new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no store')),
    };
    const opened: number[] = [];
    untilWarm(readiness, fakes.clock, new EventEmitter()).subscribe(() => opened.push(elapsedMs()));
    fakes.clock.advance(10_000);
    expect(opened).toEqual([openMs]);
  });

  it.each(['SIGTERM', 'SIGINT', 'disconnect'])('stays closed after %s during the warm-up', (event) => {
    const events = new EventEmitter();
    const readiness = { isWarm: false, unavailableReason: () => null };
    const outcomes: unknown[] = [];
    untilWarm(readiness, fakes.clock, events).subscribe((outcome) => outcomes.push(outcome));
    fakes.clock.advance(1_000);
    events.emit(event);
    readiness.isWarm = true;
    fakes.clock.advance(1_000);
    expect([outcomes, events.eventNames()]).toEqual([[event], []]);
  });
});
