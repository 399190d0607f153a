/**
 * Simulates a follower with a process in each zone, whose handler is slow, fails, and overwrites a mirror. The processes pause, crash
 * and stop, in addition to the cluster's faults. In the end, the mirror must equal the store. Each owner is written only for a
 * short time, because a later write would hide a missed one.
 */
import { EMPTY, map, type Observable } from 'rxjs';
import { pause } from '@app/circuit';
import type { ConsistencyLevel, RowKey } from '@app/contracts';
import { Follower } from '@app/followers';
import { readList } from '@app/list-store';
import { ProcessClock } from '@app/store/testing';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';
import type { LeaverScene } from './leavers.js';

const LIST = { table: 'user-sets', suffix: ':wishes' };
const LEVELS: readonly ConsistencyLevel[] = ['ONE', 'QUORUM', 'QUORUM'];
const WRITE_EVERY_MS: readonly [number, number] = [0, 200];
const HANDLER_MS: readonly [number, number] = [0, 400];
const HARM_EVERY_MS: readonly [number, number] = [2_000, 20_000];
const PAUSE_MS: readonly [number, number] = [5_000, 35_000];
/** Paused processes resume within this time, and may still overwrite the mirror. */
const SETTLE_MS = 40_000;
const EQUAL_WITHIN_MS = 180_000;

const keyOf = (owner: string): RowKey => ({ table: LIST.table, row: owner + LIST.suffix });

export class Mirrors {
  readonly #mirrors = new Map<LeaverScene, Map<string, string>>();
  readonly #running = new Set<Follower<string>>();
  readonly #owners = ['owner-0'];

  /** @param regions those that are never destroyed; each has its own mirror */
  constructor(private readonly regions: readonly LeaverScene[]) {
    for (const region of regions) {
      this.#mirrors.set(region, new Map());
      for (const gateway of region.clients) this.#startProcess(region, gateway);
      this.#writeNext(region);
    }
    regions[0]!.cluster.clock.advance(3_000);
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { clock } = this.regions[0]!.cluster;
    clock.advance(SETTLE_MS);
    for (const region of this.regions) {
      const untilMs = clock.monotonicMs() + EQUAL_WITHIN_MS;
      const differs = (owner: string): boolean => {
        const read = region.cluster.begin(this.#read(region, region.clients[0]!, owner, 'ALL'));
        clock.runUntil(() => read.state !== 'waiting', 60_000);
        return read.state !== 'done' || read.result !== (this.#mirrors.get(region)!.get(owner) ?? '');
      };
      let wrong = this.#owners;
      while ((wrong = wrong.filter(differs)).length > 0 && clock.monotonicMs() < untilMs) clock.advance(5_000);
      if (wrong.length > 0) region.report('no-progress', `the mirror differs from the store for ${wrong.join(', ')}`);
    }
    for (const follower of this.#running) follower.stop().subscribe();
    clock.advance(15_000);
  }

  #read(region: LeaverScene, { store }: Gateway, owner: string, level: ConsistencyLevel): Observable<string> {
    return readList(store, keyOf(owner), () => region.context(), level).pipe(
      map((items) => items.map(({ item }) => item).join()),
    );
  }

  #writeNext(region: LeaverScene): void {
    const { random, cluster, clients } = region;
    region.after(between(random, WRITE_EVERY_MS), () => {
      if (!region.isHarming) return;
      if (random.fraction() < 0.3) this.#owners.push(`owner-${this.#owners.length}`);
      const [{ store }, key] = [random.pick(clients), keyOf(random.pick(this.#owners.slice(-4)))];
      const operation = { kind: 'add', value: new Uint8Array(0) } as const;
      const add = { ...key, item: random.pick(['a', 'b', 'c', 'd', 'e']), operation, level: random.pick(LEVELS) };
      cluster.begin<unknown>(random.fraction() < 0.15 ? store.clear(key, region.context()) : store.write(add, region.context()));
      this.#writeNext(region);
    });
  }

  #startProcess(region: LeaverScene, gateway: Gateway): void {
    const { random } = region;
    const clock = new ProcessClock(region.cluster.clock);
    const handle = (owner: string, items: string): void => {
      // A call can fail before or after its effect.
      const draw = region.isHarming ? random.fraction() : 1;
      if (draw > 0.1) this.#mirrors.get(region)!.set(owner, items);
      if (draw < 0.15) throw new Error('the mirror failed');
      region.count('followers: delivery');
    };
    const follower = new Follower<string>({
      name: 'mirror',
      application: null,
      list: LIST,
      source: () => ({ store: gateway.store, feed: gateway.store.changes }),
      read: (owner) => this.#read(region, gateway, owner, 'QUORUM'),
      handle: (owner, items) => pause(clock, between(random, HANDLER_MS)).pipe(map(() => handle(owner, items))),
      // Known owners would hide a missed change.
      knownOwners: () => EMPTY,
      onFailure() {},
      clock,
      random,
    });
    follower.start();
    this.#running.add(follower);
    region.after(between(random, HARM_EVERY_MS), () => {
      if (!region.isHarming) return;
      const harm = random.pick(['pause', 'crash', 'stop']);
      region.count(`followers: ${harm}`);
      if (harm === 'pause') {
        // It does not crash afterwards, because only the next day's resync would then correct its late deliveries.
        clock.stop();
        return region.after(between(random, PAUSE_MS), () => clock.goOn());
      }
      const stopping = follower.stop().subscribe();
      if (harm === 'crash') stopping.unsubscribe();
      this.#running.delete(follower);
      this.#startProcess(region, gateway);
    });
  }
}
