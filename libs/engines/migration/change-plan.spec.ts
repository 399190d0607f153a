import type { ListStore } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { Activity, SimClock } from '@app/time';
import { defer, type Observable, of } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { GatewaysBehind, PlanChanges } from './change-plan.js';
import { GatewayReporter, readReports } from './gateway-reports.js';
import { type MigrationPlan, NOT_MIGRATING } from './migration-plan.js';

/** A gateway that applies each change after a delay, and then takes more time to finish its writes in flight. */
class Gateway {
  plan: MigrationPlan = NOT_MIGRATING;
  version = 0;
  isSettled = true;
  isReached = true;
  readonly reporter: GatewayReporter;

  constructor(
    readonly name: string,
    readonly store: MemoryListStore,
    readonly clock: SimClock,
    readonly delayMs = 20,
  ) {
    const reached: Pick<ListStore, 'write'> = {
      write: (request, context) =>
        defer(() => {
          if (!this.isReached) store.failNext(Object.assign(new Error('cut off')) as never);
          return store.write(request, context);
        }),
    };
    this.reporter = new GatewayReporter({ gateway: name, store: reached, clock, state: () => this, onArrival: () => {} });
    this.reporter.report();
  }

  hear(change: Partial<MigrationPlan>, version: number): void {
    this.clock.after(this.delayMs, () => {
      if (!this.isReached) return;
      this.plan = { ...this.plan, ...change };
      this.version = version;
      this.isSettled = false;
      this.reporter.report();
      this.clock.after(this.delayMs, () => (this.isSettled = true));
    });
  }
}

let clock: SimClock;
let store: MemoryListStore;
let gateways: Gateway[];
let version: number;
let changes: PlanChanges;
beforeEach(() => {
  clock = new SimClock();
  store = new MemoryListStore(clock);
  gateways = ['a', 'b', 'c'].map((name) => new Gateway(name, store, clock));
  version = 0;
  changes = new PlanChanges({
    clock,
    change: (change) =>
      defer(() => {
        version++;
        for (const gateway of gateways) gateway.hear(change, version);
        return of(version);
      }),
    reports: () =>
      readReports(
        { engine: 'cassandra', store },
        { deadlineMs: Infinity, traceId: 't', priority: 'background', principal: { kind: 'service', name: 'test' } },
      ),
  });
});

function run(step$: Observable<never>): { readonly tookMs: number; readonly error: unknown } {
  const startMs = clock.monotonicMs();
  let ended: { tookMs: number; error: unknown } | undefined;
  const end = (error: unknown): void => void (ended = { tookMs: clock.monotonicMs() - startMs, error });
  step$.subscribe({ error: end, complete: () => end(null) });
  while (ended === undefined) clock.advance(10);
  return ended;
}

describe('a change of the plan', () => {
  it('is over once all gateways follow it and have no earlier write under way', () => {
    expect(run(changes.apply({ writesBoth: true })).error).toBeNull();
    expect(gateways.map(({ plan, isSettled }) => plan.writesBoth && isSettled)).toEqual([true, true, true]);
  });

  it('lets the other store serve while writes are held for less than a second, step after step', () => {
    run(changes.apply({ writesBoth: true }));
    const seen = new Set<string>();
    const watch = (): void => {
      seen.add(gateways.map(({ plan: { serving, holdsWrites } }) => `${serving}${holdsWrites ? '-held' : ''}`).join(' '));
      clock.after(1, watch);
    };
    watch();
    const { tookMs, error } = run(changes.serveFrom('new'));
    expect(error).toBeNull();
    expect(tookMs).toBeLessThan(1_000);
    expect([...seen]).toEqual(['old old old', 'old-held old-held old-held', 'new-held new-held new-held', 'new new new']);
  });

  it('goes back, and writes go on, if a gateway does not follow in time', () => {
    run(changes.apply({ writesBoth: true }));
    const slow = new Gateway('d', store, clock, 2_000);
    gateways.push(slow);
    const { error } = run(changes.serveFrom('new'));
    expect(error).toEqual(new GatewaysBehind(['d']));
    expect(gateways.map(({ plan }) => [plan.serving, plan.holdsWrites])).toEqual(gateways.map(() => ['old', false]));
  });

  it('can tell a gateway that has just died from one that is alive, before writes are held', () => {
    run(changes.apply({ writesBoth: true }));
    const [, dead] = gateways;
    dead!.isReached = false;
    dead!.reporter.stop();
    const { tookMs } = run(changes.ready());
    expect(tookMs).toBeGreaterThan(10_000);
    expect(run(changes.serveFrom('new')).error).toBeNull();
    expect(run(changes.ready()).tookMs).toBeLessThan(3_000);
  });

  it('leaves out a gateway that is gone, which knows by then that others may not wait for it', () => {
    const [, lost] = gateways;
    lost!.isReached = false;
    const { tookMs, error } = run(changes.apply({ writesBoth: true }));
    expect(error).toBeNull();
    expect(tookMs).toBeGreaterThan(10_000);
    expect(lost!.reporter.hasLease).toBe(false);
    expect(run(changes.serveFrom('new')).error).toBeNull();
    lost!.isReached = true;
    clock.advance(5_000);
    expect(lost!.reporter.hasLease).toBe(true);
  });
});

it('a gateway that reports never becomes idle, because an idle process polls the settings more slowly than a step waits', () => {
  const ownClock = new SimClock();
  const activity = new Activity(ownClock);
  activity.start();
  const gateway = new Gateway('gateway-a', new MemoryListStore(ownClock), Object.assign(ownClock, { activity }));
  gateway.clock.advance(120_000);
  expect(activity.isIdle).toBe(false);
});
