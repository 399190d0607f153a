/**
 * Simulates users who erase their data and then use their ids again, while every gateway sweeps. Each user performs one operation
 * at a time: an add to any user table, the retry of an old add, an import with an old date, or an erasure. Every add uses a
 * different film, so the order of the user's operations determines whether each film must be present. Users erase their data in
 * one region, but may add films in any.
 */
import { type Observable, Subscription } from 'rxjs';
import type { CallContext, RowKey, TriptychError } from '@app/contracts';
import type { Violation } from '@app/history';
import { type ListStore, type PendingWrite, readList, type WriteFailure } from '@app/list-store';
import { ErasedInBackup, type Erasure, eraseUser, guardedStore, listErasures, sweepContinuously } from '@app/privacy';
import type { TestCluster } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import type { EditBackup } from '../../libs/store/src/testing/test-backup.js';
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
  /** The date that the store gave the film, if the device learned it. */
  dateMs?: number | undefined;
  pending?: PendingWrite | undefined;
  /** Whether the add was sent to another region, so that only a sweep is certain to find it. */
  isAbroad?: true;
  /** Whether an erasure began after this add. */
  mayBeErased?: true;
  /** The first erasure after this add that was acknowledged, and whether its region had acknowledged the add. */
  erasure?: Erasure & { readonly wasAcknowledged: boolean };
}

const USERS = ['leaver-0', 'leaver-1', 'leaver-2'];
const PAUSE_MS: readonly [number, number] = [0, 2_500];
const IMPATIENT_MS: readonly [number, number] = [2, 60];
const SWEPT_WITHIN_MS = 300_000;
const VALUE = Buffer.from('\u0001{}');

const rowsOf = (user: string): RowKey[] => [
  ...['favorites', 'bookmarks', 'ratings'].map((table) => ({ table, row: user })),
  { table: 'user-sets', row: `${user}:hidden` },
  { table: 'user-maps', row: `${user}:notes` },
];

export class Leavers {
  #adds: Add[] = [];
  /** The acknowledged erasures. */
  readonly #erasures: Erasure[] = [];
  /** The records of the cluster at the end of the run. */
  #records: readonly Erasure[] = [];
  #stores: readonly ListStore[] = [];
  /** The stores of each other region. */
  #abroad: readonly (readonly ListStore[])[] = [];
  #hadWrongClocks = false;
  readonly #sweeping = new Subscription();

  constructor(private readonly scene: LeaverScene) {}

  begin(otherRegions: readonly Pick<LeaverScene, 'clients'>[] = []): void {
    const { clock } = this.scene.cluster;
    const storesOf = ({ clients }: Pick<LeaverScene, 'clients'>) => clients.map((gateway) => guardedStore(gateway, clock));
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
    return (rows) => new ErasedInBackup(rows, atMs, this.#records).edits();
  }

  /** Checks a restored cluster before anything has been swept, and takes over the adds of the original cluster. */
  resume(former: Leavers, { fromMs }: Span): void {
    this.#hadWrongClocks = former.#hasWrongClocks;
    this.#erasures.push(...former.#erasures);
    this.#adds = former.#adds.map((add) => ({
      ...add,
      pending: undefined,
      ...(!(add.acknowledgedMs! < fromMs) && { mayBeErased: true }),
    }));
    this.#stores = this.scene.clients.map(({ store }) => store);
    this.scene.cluster.advance(1_000);
    const records = this.#result(listErasures(this.#stores[0]!, () => this.scene.context()));
    if (records !== null && this.#check(this.#stores[0]!, 'QUORUM', records, true))
      this.scene.count('erasure: checked after a restore');
  }

  get #everywhere(): ListStore[] {
    return [...this.#stores, ...this.#abroad.flat()];
  }

  /** A sweep distinguishes old items from new ones by date, so some of its guarantees need roughly synchronized clocks. */
  get #hasWrongClocks(): boolean {
    return this.#hadWrongClocks || this.scene.coverage['fault: clock jump'] !== undefined;
  }

  /** Returns false if the lists could not be read. */
  #check(store: ListStore, level: 'QUORUM' | 'ALL', records: readonly Erasure[], isRestored = false): boolean {
    const { scene } = this;
    const rows = USERS.flatMap(rowsOf).map((key) => this.#result(readList(store, key, () => scene.context(), level)));
    if (rows.includes(null)) return false;
    const dates = new Map(rows.flatMap((items) => items!.map(({ item, writtenAtMs }) => [item, writtenAtMs])));
    const recordedMs = (user: string): number => records.find((record) => record.user === user)?.erasedAtMs ?? 0;
    for (const { user, erasedAtMs } of this.#erasures)
      if (recordedMs(user) < erasedAtMs) scene.report('erased-came-back', `the record of an erasure of ${user} is lost`);
    for (const { user, film, isImport, acknowledgedMs, dateMs, mayBeErased, erasure } of this.#adds) {
      const foundMs = dates.get(film);
      if (foundMs === undefined) {
        if (acknowledgedMs === undefined || mayBeErased) continue;
        if (this.#hasWrongClocks && !isImport && dateMs! < recordedMs(user)) scene.count('erasure: new film was dated before it');
        else scene.report('add-lost', `${film} of ${user} is missing, although no erasure followed it`);
      } else if (erasure !== undefined) {
        const reliesOnDates = isRestored || !erasure.wasAcknowledged || this.#hadWrongClocks;
        if (reliesOnDates && this.#hasWrongClocks && foundMs >= erasure.erasedAtMs)
          scene.count('erasure: old film was dated after it');
        else scene.report('erased-came-back', `${film} of ${user} is there, although the user was erased afterwards`);
      } else if (!isImport && !this.#hasWrongClocks && foundMs < recordedMs(user)) {
        scene.report('erased-came-back', `${film} of ${user} is older than an interrupted erasure`);
      }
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
      const add = { user, key: scene.random.pick(rowsOf(user)), film: `film-${this.#adds.length}`, isImport: chance > 0.95 };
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
      next: ({ item: written }) => {
        Object.assign(add, {
          acknowledgedMs: scene.cluster.clock.monotonicMs(),
          dateMs: written?.writtenAtMs,
          pending: undefined,
        });
        scene.count(isImport ? 'erasure: import' : 'erasure: add');
        this.#next(user);
      },
      error: (error: WriteFailure & TriptychError) => {
        if (error.code === 'RETRY_TOKEN_INVALID') scene.count('erasure: retry rejected');
        // An import is not a device, and has no retry token.
        add.pending = isImport ? undefined : error.pending;
        this.#next(user);
      },
    });
  }

  #erase(user: string): void {
    const { scene } = this;
    const earlier = this.#adds.filter((add) => add.user === user);
    for (const add of earlier) add.mayBeErased = true;
    const context = this.#context();
    const ports = { store: scene.random.pick(this.#stores), clock: scene.cluster.clock, random: scene.random };
    eraseUser(ports, user, () => context).subscribe({
      next: (erasure) => {
        scene.count('erasure: acknowledged');
        this.#erasures.push(erasure);
        for (const add of earlier)
          add.erasure ??= { ...erasure, wasAcknowledged: add.acknowledgedMs !== undefined && !add.isAbroad };
        this.#readBack(user, earlier);
      },
      error: () => {
        scene.count('erasure: interrupted');
        this.#next(user);
      },
    });
  }

  /** Acknowledged adds must be removed immediately, without waiting for a sweep. */
  #readBack(user: string, earlier: readonly Add[]): void {
    const { scene } = this;
    const gone = new Set(earlier.filter(({ erasure }) => erasure?.wasAcknowledged).map(({ film }) => film));
    readList(scene.random.pick(this.#stores), scene.random.pick(rowsOf(user)), () => scene.context()).subscribe({
      next: (items) => {
        for (const { item } of items)
          if (gone.has(item) && !this.#hadWrongClocks)
            scene.report('erased-came-back', `${item} of ${user} is there after the erasure`);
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
