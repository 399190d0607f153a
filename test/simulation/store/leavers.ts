/**
 * Simulates users who erase their data and then use their ids again, while every gateway sweeps. Each user performs one operation
 * at a time: an add to any user table, the retry of an old add, an import with an old date, or an erasure. A film is added again
 * only after it was erased, so the order of the user's operations determines whether each film must be present. Users erase their
 * data in one region, but may add films in any. No check depends on a clock.
 */
import { type Observable, Subscription } from 'rxjs';
import type { CallContext, RowKey, TriptychError } from '@app/contracts';
import type { Violation } from '@app/history';
import { type ListStore, type PendingWrite, readList, type RowReply, type WriteFailure } from '@app/list-store';
import { ErasedInBackup, type Erasure, eraseUser, guardedStore, listErasures, sweepContinuously } from '@app/privacy';
import type { TestCluster } from '@app/store/testing';
import type { Clock, SeededRandom } from '@app/time';
import type { EditBackup } from '../../../libs/store/src/testing/test-backup.js';
import type { Span } from './backups.js';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';

export interface LeaverScene {
  readonly cluster: TestCluster;
  readonly clients: readonly Gateway[];
  readonly random: SeededRandom;
  readonly isHarming: boolean;
  readonly coverage: Readonly<Record<string, number>>;
  after(delayMs: number, task: () => void): void;
  context(timeoutMs?: number): CallContext;
  count(what: string): void;
  report(rule: Violation['rule'], what: string): void;
}

interface Add {
  readonly user: string;
  readonly key: RowKey;
  readonly film: string;
  readonly isImport: boolean;
  /** When the add was acknowledged, in simulated ms. */
  acknowledgedMs?: number;
  pending?: PendingWrite | undefined;
  /** Whether the add was sent to another region, so that an erasure may not find it. */
  isAbroad?: true;
  /** Whether an erasure began after this add. */
  mayBeErased?: true;
  /** Whether an erasure was acknowledged that began after its region had acknowledged the add. */
  isErased?: true;
  /** Whether the user's last erasure was acknowledged, and its session knew of the add. A sweep must then remove the film. */
  isErasedBySession?: boolean;
}

const USERS = ['leaver-0', 'leaver-1', 'leaver-2'];
const PAUSE_MS: readonly [number, number] = [0, 2_500];
const IMPATIENT_MS: readonly [number, number] = [2, 60];
const SWEPT_WITHIN_MS = 300_000;
const VALUE = Buffer.from('\u0001{}');

const nameOf = ({ table, row }: RowKey): string => `${table}/${row}`;
const rowsOf = (user: string): RowKey[] => [
  ...['favorites', 'bookmarks', 'ratings'].map((table) => ({ table, row: user })),
  { table: 'user-sets', row: `${user}:hidden` },
  { table: 'user-maps', row: `${user}:notes` },
];

/** A gateway shares the clock of the first node in its zone. */
const hostClockOf = ({ zone }: Gateway, cluster: TestCluster): Clock =>
  cluster.clock.at(() => {
    const host = cluster.nodes.find((node) => node.startsWith(zone));
    return host === undefined ? 0 : cluster.skewOf(host);
  });

export class Leavers {
  #adds: Add[] = [];
  /** The acknowledged erasures. */
  readonly #erasures: Erasure[] = [];
  /** The records of the cluster at the end of the run. */
  #records: readonly Erasure[] = [];
  #stores: readonly ListStore[] = [];
  /** The stores of each other region. */
  #abroad: readonly (readonly ListStore[])[] = [];
  /** For each row, the last add since the last erasure, and the session that it left. */
  readonly #sessions = new Map<string, { readonly add: Add; readonly seen: Uint8Array }>();
  #filmCount = 0;
  readonly #sweeping = new Subscription();

  constructor(private readonly scene: LeaverScene) {}

  begin(otherRegions: readonly Pick<LeaverScene, 'clients' | 'cluster'>[] = []): void {
    const { clock } = this.scene.cluster;
    const storesOf = ({ clients, cluster }: Pick<LeaverScene, 'clients' | 'cluster'>) =>
      clients.map((gateway) => guardedStore(gateway, hostClockOf(gateway, cluster)));
    this.#stores = storesOf(this.scene);
    this.#abroad = otherRegions.map(storesOf);
    const onFailure = (): void => this.scene.count('erasure: sweep failed');
    for (const store of this.#everywhere) this.#sweeping.add(sweepContinuously({ store, clock, onFailure }).subscribe());
    for (const user of USERS) this.#next(user);
  }

  /** Call this after the faults have ended. Checks that a sweep has closed every erasure and removed all the data that it covers. */
  finish(): void {
    const { clock } = this.scene.cluster;
    const untilMs = clock.monotonicMs() + SWEPT_WITHIN_MS;
    // An erasure or a film that only one replica has may still become visible.
    clock.advance(60_000);
    for (; clock.monotonicMs() < untilMs; clock.advance(15_000)) {
      const records = this.#result(listErasures(this.#stores[0]!, () => this.scene.context()));
      if (records === null || records.some(({ isOpen }) => isOpen)) continue;
      if (![this.#stores, ...this.#abroad].every(([store]) => this.#check(store!, 'ALL', records))) continue;
      this.#records = records;
      return this.#sweeping.unsubscribe();
    }
    this.scene.report('no-progress', 'an erasure is still open after all faults ended');
    this.#sweeping.unsubscribe();
  }

  /** Returns the step of a restore that leaves out erased users, given the records that this cluster had in the end. */
  editOfBackup(atMs: number): EditBackup {
    return (rows) => new ErasedInBackup(rows, atMs, [], this.#records).edits();
  }

  /** Checks a restored cluster before anything has been swept, and takes over the adds of the original cluster. */
  resume(former: Leavers, { fromMs }: Span): void {
    this.#filmCount = former.#filmCount;
    this.#erasures.push(...former.#erasures);
    this.#adds = former.#adds.map((add) => ({
      ...add,
      pending: undefined,
      ...((!(add.acknowledgedMs! < fromMs) || former.#endedWithFailedErasure(add.user)) && { mayBeErased: true }),
    }));
    this.#stores = this.scene.clients.map(({ store }) => store);
    this.scene.cluster.advance(1_000);
    const records = this.#result(listErasures(this.#stores[0]!, () => this.scene.context()));
    if (records !== null && this.#check(this.#stores[0]!, 'QUORUM', records))
      this.scene.count('erasure: checked after a restore');
  }

  get #everywhere(): ListStore[] {
    return [...this.#stores, ...this.#abroad.flat()];
  }

  /** A failed erasure can be recorded at any later time, and a restore from before then leaves out all of the user's films. */
  #endedWithFailedErasure(user: string): boolean {
    const last = this.#records.find((record) => record.user === user);
    return last !== undefined && !this.#erasures.some((one) => one.user === user && one.erasedAtMs === last.erasedAtMs);
  }

  /** Returns false if the lists could not be read. */
  #check(store: ListStore, level: 'QUORUM' | 'ALL', records: readonly Erasure[]): boolean {
    const { scene } = this;
    const rows = USERS.flatMap(rowsOf).map((key) => this.#result(readList(store, key, () => scene.context(), level)));
    if (rows.includes(null)) return false;
    const films = new Set(rows.flatMap((items) => items!.map(({ item }) => item)));
    const recordedMs = (user: string): number => records.find((record) => record.user === user)?.erasedAtMs ?? 0;
    for (const { user, erasedAtMs } of this.#erasures)
      if (recordedMs(user) < erasedAtMs) scene.report('erased-came-back', `the record of an erasure of ${user} is lost`);
    for (const { user, film, acknowledgedMs, mayBeErased, isErased, isErasedBySession } of this.#adds) {
      if (!films.has(film) && acknowledgedMs !== undefined && !mayBeErased)
        scene.report('add-lost', `${film} of ${user} is missing, although no erasure followed it`);
      if (films.has(film) && (isErased || isErasedBySession))
        scene.report('erased-came-back', `${film} of ${user} is there, although the user was erased afterwards`);
    }
    return true;
  }

  #next(user: string): void {
    const { scene } = this;
    scene.after(between(scene.random, PAUSE_MS), () => {
      if (!scene.isHarming) return;
      const chance = scene.random.fraction();
      const unfinished = this.#adds.filter((add) => add.user === user && add.pending !== undefined);
      if (chance < 0.07) return this.#erase(user);
      if (chance < 0.2 && unfinished.length > 0) return this.#send(scene.random.pick(unfinished));
      const erased = this.#adds.findLast((add) => add.user === user && add.isErased);
      const again = chance < 0.4 ? erased : undefined;
      if (again !== undefined) this.#adds.splice(this.#adds.indexOf(again), 1);
      const { key, film } = again ?? { key: scene.random.pick(rowsOf(user)), film: `film-${this.#filmCount++}` };
      const add = { user, key, film, isImport: chance > 0.95 };
      this.#adds.push(add);
      this.#send(add);
    });
  }

  #send(add: Add): void {
    const { scene } = this;
    const { user, key, film: item, isImport, pending } = add;
    const request = { ...key, item, operation: { kind: 'add', value: VALUE }, level: 'QUORUM' } as const;
    const extra = { ...(pending && { pending }), ...(isImport && { writtenAtMs: 1_000 }) };
    const store = scene.random.pick(isImport ? this.#stores : this.#everywhere);
    if (!this.#stores.includes(store)) add.isAbroad = true;
    store.write({ ...request, ...extra }, this.#context()).subscribe({
      next: ({ seen }) => {
        Object.assign(add, { acknowledgedMs: scene.cluster.clock.monotonicMs(), pending: undefined });
        this.#sessions.set(nameOf(key), { add, seen });
        scene.count(isImport ? 'erasure: import' : 'erasure: add');
        this.#next(user);
      },
      error: (error: WriteFailure & TriptychError) => {
        if (error.code === 'RETRY_TOKEN_INVALID') scene.count('erasure: retry rejected');
        if (error.seen !== undefined && !pending) this.#sessions.set(nameOf(key), { add, seen: error.seen });
        // An import is not a device, and has no retry token.
        add.pending = isImport ? undefined : error.pending;
        this.#next(user);
      },
    });
  }

  #erase(user: string): void {
    const { scene } = this;
    const earlier = this.#adds.filter((add) => add.user === user);
    // A later erasure ends the sweep of an earlier one.
    for (const add of earlier) Object.assign(add, { mayBeErased: true, isErasedBySession: false });
    const context = this.#context();
    const via = scene.random.below(this.#stores.length);
    const ports = { store: this.#stores[via]!, clock: hostClockOf(scene.clients[via]!, scene.cluster), random: scene.random };
    const known = new Map(scene.random.fraction() < 0.5 ? this.#sessions : []);
    for (const key of rowsOf(user)) this.#sessions.delete(nameOf(key));
    const after = new Map<string, Uint8Array>();
    const session = {
      seenOf: (key: RowKey) => known.get(nameOf(key))?.seen,
      record: (key: RowKey, { seen }: RowReply) => void after.set(nameOf(key), seen),
    };
    eraseUser(ports, user, () => context, session).subscribe({
      next: (erasure) => {
        scene.count('erasure: acknowledged');
        this.#erasures.push(erasure);
        for (const add of earlier) {
          if (add.acknowledgedMs !== undefined && !add.isAbroad) add.isErased = true;
          add.isErasedBySession = known.get(nameOf(add.key))?.add === add && after.has(nameOf(add.key));
        }
        this.#readBack(user, earlier, after);
      },
      error: () => {
        scene.count('erasure: interrupted');
        this.#next(user);
      },
    });
  }

  /** Acknowledged adds must be removed immediately, without waiting for a sweep. The erasure's session sees that in any region. */
  #readBack(user: string, earlier: readonly Add[], session: ReadonlyMap<string, Uint8Array>): void {
    const { scene } = this;
    const gone = new Set(earlier.filter(({ isErased }) => isErased).map(({ film }) => film));
    const [store, key] = [scene.random.pick(this.#everywhere), scene.random.pick(rowsOf(user))];
    const seen = this.#stores.includes(store) ? undefined : session.get(nameOf(key));
    store.list({ ...key, level: 'QUORUM', limit: 500, seen }, scene.context()).subscribe({
      next: ({ items, achieved }) => {
        for (const { item } of achieved.tokenAhead === true ? [] : items)
          if (gone.has(item)) scene.report('erased-came-back', `${item} of ${user} is there after the erasure`);
        this.#next(user);
      },
      error: () => this.#next(user),
    });
  }

  #context(): CallContext {
    const { scene } = this;
    return scene.random.fraction() < 0.25 ? scene.context(between(scene.random, IMPATIENT_MS)) : scene.context();
  }

  #result<T>(call$: Observable<T>): T | null {
    const { cluster } = this.scene;
    const call = cluster.begin(call$);
    cluster.clock.runUntil(() => call.state !== 'waiting', 60_000);
    return call.state === 'done' ? call.result : null;
  }
}
