/**
 * Simulates a follower with a process in each zone, whose handler is slow, fails, and overwrites a mirror. The processes have wrong
 * clocks, and pause, crash, break and are rolled out, in addition to the cluster's faults. In the end, the mirror must equal the
 * store. Each owner is written only for a short time, because a later write would hide a missed one. Once the cluster is healthy
 * again, every change must arrive within 20 seconds, during a rollout, a crash loop and the loss of a process,
 * and the late calls of that process must be corrected.
 */
import { map, Observable, of, throwError } from 'rxjs';
import { type ConsistencyLevel, FOLLOWER_NEWCOMER_MS, FOLLOWER_TAKEOVER_MS, type RowKey } from '@app/contracts';
import { Follower } from '@app/followers';
import { readList } from '@app/list-store';
import { JOURNALS_BYTES, knob, ProcessClock } from '@app/store/testing';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';
import type { LeaverScene } from './leavers.js';

const LIST = { table: 'user-sets', suffix: ':wishes' };
const LEVELS: readonly ConsistencyLevel[] = ['ONE', 'QUORUM', 'QUORUM'];
const WRITE_EVERY_MS: readonly [number, number] = [0, 200];
const HANDLER_MS: readonly [number, number] = [0, 400];
/** The slowest calls outlast the drain. */
const SLOW_HANDLER_MS: readonly [number, number] = [5_000, 35_000];
const SLOW_SHARE = 0.1;
const SKEWS_MS = [0, 0, 25 * 3_600_000, -25 * 3_600_000];
const CRASH_LOOP_MS: readonly [number, number] = [500, 8_000];
const ROLLOUT_MS: readonly [number, number] = [0, 8_000];
const HARM_EVERY_MS: readonly [number, number] = [2_000, 20_000];
const PAUSE_MS: readonly [number, number] = [5_000, 35_000];
/** Paused processes resume and slow calls end within this time, and may still overwrite the mirror. */
const SETTLE_MS = 40_000;
/** Until its repeat, a part keeps a position from before the cluster's faults, so a successor would have to scan it first. */
const REPEATED_WITHIN_MS = 130_000;
const EQUAL_WITHIN_MS = 180_000;

const TIMED_WRITE_EVERY_MS = 500;
/** These calls of a dead process take effect after its successor's. */
const LATE_CALL_MS: readonly [number, number] = [25_000, 35_000];
const LATE_OWNERS = 12;
const ADD = { kind: 'add', value: new Uint8Array(0) } as const;

interface Process {
  readonly region: LeaverScene;
  readonly gateway: Gateway;
  readonly follower: Follower<string>;
  readonly clock: ProcessClock;
  /** Whether every call fails. */
  isBroken: boolean;
  /** Their calls take LATE_CALL_MS. */
  lateOwners: readonly string[];
}

const keyOf = (owner: string): RowKey => ({ table: LIST.table, row: owner + LIST.suffix });

export class Mirrors {
  readonly #mirrors = new Map<LeaverScene, Map<string, string>>();
  readonly #running = new Set<Process>();
  readonly #owners = ['owner-0'];

  /** @param regions those that are never destroyed; each has its own mirror */
  constructor(private readonly regions: readonly LeaverScene[]) {
    for (const region of regions) {
      this.#mirrors.set(region, new Map());
      for (const gateway of region.clients) this.#harmLater(this.#start(region, gateway));
      this.#crashLoop(region, () => region.isHarming);
      this.#writeNext(region);
    }
    regions[0]!.cluster.clock.advance(3_000);
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { clock } = this.regions[0]!.cluster;
    const repeatedAtMs = clock.monotonicMs() + REPEATED_WITHIN_MS;
    clock.advance(SETTLE_MS);
    for (const region of this.regions) this.#awaitEqual(region, this.#owners);
    clock.advance(Math.max(0, repeatedAtMs - clock.monotonicMs()));
    this.#checkDelays();
    for (const process of this.#running) this.#stop(process);
    clock.advance(15_000);
  }

  #awaitEqual(region: LeaverScene, owners: readonly string[]): void {
    const { clock } = region.cluster;
    const untilMs = clock.monotonicMs() + EQUAL_WITHIN_MS;
    const differs = (owner: string): boolean => {
      const read = region.cluster.begin(this.#read(region, region.clients[0]!, owner, 'ALL'));
      clock.runUntil(() => read.state !== 'waiting', 60_000);
      return read.state !== 'done' || read.result !== (this.#mirrors.get(region)!.get(owner) ?? '');
    };
    let wrong = owners;
    while ((wrong = wrong.filter(differs)).length > 0 && clock.monotonicMs() < untilMs) clock.advance(5_000);
    if (wrong.length > 0) region.report('no-progress', `the mirror differs from the store for ${wrong.join(', ')}`);
  }

  #checkDelays(): void {
    const { clock } = this.regions[0]!.cluster;
    const harmAtMs = clock.monotonicMs() + FOLLOWER_NEWCOMER_MS + 5_000;
    const isWriting = (): boolean => clock.monotonicMs() < harmAtMs + 5_000;
    for (const process of Array.from(this.#running)) this.#rollOut(process);
    for (const region of this.regions) {
      this.#writeTimed(region, isWriting);
      region.after(ROLLOUT_MS[1] + 5_000, () => this.#crashLoop(region, isWriting));
    }
    clock.advance(harmAtMs - clock.monotonicMs());
    const [region] = this.regions as [LeaverScene];
    const own = [...this.#running].filter((process) => process.region === region);
    const victim = region.random.pick(own);
    if (own.length > 1 && region.random.fraction() < 0.5) {
      victim.isBroken = true;
      return clock.advance(5_000 + FOLLOWER_TAKEOVER_MS + 1_000);
    }
    const owners = Array.from({ length: LATE_OWNERS }, (_, at) => `late-${at}`);
    victim.lateOwners = owners;
    for (const item of ['a', 'b']) {
      for (const owner of owners) region.cluster.begin(this.#add(region, owner, item));
      clock.advance(1_000);
    }
    this.#crash(victim);
    if (own.length === 1) this.#start(region, victim.gateway);
    clock.advance(LATE_CALL_MS[1]);
    this.#awaitEqual(region, owners);
  }

  #add(region: LeaverScene, owner: string, item: string): Observable<unknown> {
    const { store } = region.random.pick(region.clients);
    return store.write({ ...keyOf(owner), item, operation: ADD, level: 'QUORUM' }, region.context());
  }

  #writeTimed(region: LeaverScene, isWriting: () => boolean): void {
    if (!isWriting()) return;
    const owner = `owner-${this.#owners.length}`;
    this.#owners.push(owner);
    const check = (): void => {
      if (this.#mirrors.get(region)!.get(owner) === 'a') return region.count('followers: change in time');
      // A shrunk journal overflows during a takeover. The successor must then scan, which no time bounds.
      if (knob(JOURNALS_BYTES) < JOURNALS_BYTES) return region.count('followers: change behind a scan');
      region.report('no-progress', `the change of ${owner} has not reached the mirror within 20 s`);
    };
    region.cluster.begin(this.#add(region, owner, 'a').pipe(map(() => region.after(FOLLOWER_TAKEOVER_MS, check))));
    region.after(TIMED_WRITE_EVERY_MS, () => this.#writeTimed(region, isWriting));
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
      const add = { ...key, item: random.pick(['a', 'b', 'c', 'd', 'e']), operation: ADD, level: random.pick(LEVELS) };
      cluster.begin<unknown>(random.fraction() < 0.15 ? store.clear(key, region.context()) : store.write(add, region.context()));
      this.#writeNext(region);
    });
  }

  #start(region: LeaverScene, gateway: Gateway): Process {
    const process = this.#processOn(region, gateway);
    this.#running.add(process);
    return process;
  }

  #processOn(region: LeaverScene, gateway: Gateway): Process {
    const { random } = region;
    const skewMs = random.pick(SKEWS_MS);
    const clock = new ProcessClock(region.cluster.clock.at(() => skewMs));
    const follower = new Follower<string>({
      name: 'mirror',
      application: null,
      list: LIST,
      source: () => ({ store: gateway.store, feed: gateway.store.changes }),
      read: (owner) => this.#read(region, gateway, owner, 'QUORUM'),
      handle: (owner, items) => this.#handle(process, owner, items),
      knownOwners: () => of(this.#emptiedOwners(region)),
      onFailure() {},
      clock,
      random,
    });
    const process: Process = { region, gateway, follower, clock, isBroken: false, lateOwners: [] };
    follower.start();
    return process;
  }

  /** Returns the known owners that a pass might skip. The other known owners would hide a missed change. */
  #emptiedOwners(region: LeaverScene): string[] {
    const { cluster } = region;
    const nodes = cluster.nodes.filter((node) => cluster.isUp(node));
    const isEmptied = (owner: string): boolean =>
      nodes.some((node) => {
        const { itemCount, context } = cluster.node(node).rows.header(keyOf(owner), false);
        return itemCount === 0 && !context.isEmpty;
      });
    return [...this.#mirrors.get(region)!].flatMap(([owner, items]) => (items !== '' && isEmptied(owner) ? owner : []));
  }

  /** A call can fail before or after its effect. A slow one is in the mirror's database, so it outlives its process. */
  #handle({ region, clock, isBroken, lateOwners }: Process, owner: string, items: string): Observable<never> {
    if (isBroken) return throwError(() => new Error('the handler is broken'));
    const { random, isHarming } = region;
    const isLate = lateOwners.includes(owner);
    const isSlow = isLate || (isHarming && random.fraction() < SLOW_SHARE);
    const durationMs = between(random, isLate ? LATE_CALL_MS : isSlow ? SLOW_HANDLER_MS : HANDLER_MS);
    const draw = isHarming ? random.fraction() : 1;
    return new Observable((subscriber) => {
      (isSlow ? region.cluster.clock : clock).after(durationMs, () => {
        if (!isSlow && subscriber.closed) return;
        if (draw > 0.1) this.#mirrors.get(region)!.set(owner, items);
        region.count(isSlow ? 'followers: slow delivery' : 'followers: delivery');
        clock.after(0, () => (draw < 0.15 ? subscriber.error(new Error('the mirror failed')) : subscriber.complete()));
      });
    });
  }

  #harmLater(process: Process): void {
    const { region, gateway, clock } = process;
    const { random } = region;
    region.after(between(random, HARM_EVERY_MS), () => {
      if (!region.isHarming) return;
      const harm = random.pick(['pause', 'crash', 'rollout', 'break']);
      region.count(`followers: ${harm}`);
      if (harm === 'rollout') return this.#harmLater(this.#rollOut(process));
      if (harm === 'crash') {
        this.#crash(process);
        return this.#harmLater(this.#start(region, gateway));
      }
      if (harm === 'break') process.isBroken = true;
      else clock.stop();
      // It does not crash afterwards, because only the next day's resync might then correct its late deliveries.
      region.after(between(random, PAUSE_MS), () => {
        process.isBroken = false;
        clock.goOn();
      });
    });
  }

  /** Returns the new process, which starts before the old one stops. */
  #rollOut(process: Process): Process {
    const { region, gateway } = process;
    this.#running.delete(process);
    region.after(between(region.random, ROLLOUT_MS), () => this.#stop(process));
    return this.#start(region, gateway);
  }

  #crashLoop(region: LeaverScene, continues: () => boolean): void {
    if (!continues()) return;
    const process = this.#processOn(region, region.random.pick(region.clients));
    region.after(between(region.random, CRASH_LOOP_MS), () => {
      this.#crash(process);
      this.#crashLoop(region, continues);
    });
  }

  #stop({ follower }: Process): void {
    follower.stop().subscribe();
  }

  #crash(process: Process): void {
    this.#running.delete(process);
    process.clock.kill();
    // This ends its calls to the store, too soon for a handover.
    const { follower } = process;
    follower.stop().subscribe().unsubscribe();
  }
}
