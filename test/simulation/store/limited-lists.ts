/**
 * Simulates devices that share lists with limits (libs/services/retention/README.md), while every gateway sweeps, files are
 * imported, and canaries with other limits come and go. The devices write mostly the items that are about to be evicted or to expire.
 */
import { catchError, concatMap, type Observable, of, Subscription } from 'rxjs';
import { type CallContext, type Item, type Operation, SYSTEM_TABLE } from '@app/contracts';
import { LIST_PAGE_ITEMS, type ListStore, type PendingWrite, type WriteFailure } from '@app/list-store';
import { type LimitedStore, listIdOf, type ListLimits, sweepLimitedLists, tightenLimits } from '@app/retention';
import { importLimit } from '../../../libs/data-tools/import/import-limits.js';
import { mergeList } from '../../../libs/data-tools/import/merge-list.js';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';
import type { LeaverScene } from './leavers.js';
import { type Call, checkReads, fieldsOf, type List, type Read, type Write } from './limit-checks.js';
import { clockOf, pagedStore, type Process, startProcess, type Trace, type Traces } from './limited-process.js';

type Change = Pick<Write, 'item' | 'operation'>;

const LISTS: readonly Omit<List, 'isInRegions'>[] = [
  { table: 'user-sets', row: 'ann:history', limits: { keepNewest: 3 } },
  { table: 'user-sets', row: 'ann:recent', limits: { expireAfterMs: 2_000 } },
  { table: 'user-maps', row: 'smith@cart', limits: { keepNewest: 3, expireAfterMs: 3_000 } },
  // Always full, but never beyond its limit: one device replaces an item at a time.
  { table: 'user-sets', row: 'ann:shelf', limits: { keepNewest: 4, expireAfterMs: 3_600_000 } },
  // One device keeps an item alive, and the other upserts it now and then.
  { table: 'user-maps', row: 'ann:basket', limits: { expireAfterMs: 2_000 } },
];
const WRONG_LIMITS: readonly ListLimits[] = [
  { expireAfterMs: 1_000, keepNewest: 1 },
  { expireAfterMs: 1_000 },
  { keepNewest: 1 },
  {},
];
const PAUSE_MS: readonly [number, number] = [0, 800];
const SHELF_PAUSE_MS: readonly [number, number] = [0, 250];
const IMPATIENT_MS: readonly [number, number] = [2, 60];
const CANARY_EVERY_MS: readonly [number, number] = [2_000, 20_000];
const CANARY_LASTS_MS: readonly [number, number] = [500, 5_000];
const IMPORT_EVERY_MS: readonly [number, number] = [200, 3_000];
const IMPORTED_AGE_MS: readonly [number, number] = [1, 4_000];
/** Long enough for the gateways to sweep every part once. */
const PASS_MS = 100_000;
const SWEPT_WITHIN_MS = 300_000;
const VALUE = Buffer.from('\u0001{"whole":true,"isSet":true}');
const DEFAULTS = Buffer.from('\u0001{"whole":true,"isSet":false}');
const ADD: Operation = { kind: 'add', value: VALUE };
const REMOVE: Operation = { kind: 'remove' };

const isUpsert = ({ operation }: Write): boolean => operation.kind === 'update' && operation.defaults !== undefined;

export class LimitedLists {
  readonly #lists: readonly List[];
  readonly #writes: Write[] = [];
  readonly #reads: Read[] = [];
  readonly #traces: Traces = new Map();
  readonly #stores = new Map<Gateway, ListStore>();
  readonly #processes = new Map<Gateway, readonly Process[]>();
  readonly #canaries = new Map<List, { readonly region: LeaverScene; readonly process: Process }>();
  /** The lists that a canary has declared with a limit that keeps more. */
  readonly #loosened = new Set<List>();
  readonly #itemCounts = LISTS.map(() => 0);
  readonly #running = new Subscription();
  readonly #scene: LeaverScene;
  #callCount = 0;

  /** @param regions those that are never destroyed */
  constructor(
    private readonly regions: readonly LeaverScene[],
    isInRegions = false,
  ) {
    this.#scene = regions[0]!;
    this.#lists = LISTS.map((list) => ({ ...list, isInRegions }));
    const pageItems = this.#scene.random.pick([1, 2, 3, LIST_PAGE_ITEMS]);
    // A gateway first measures the time once it knows the ring.
    this.#scene.cluster.clock.advance(100);
    for (const region of regions) for (const gateway of region.clients) this.#open(gateway, region, pageItems);
    this.#scene.cluster.clock.advance(3_000);
    for (const list of this.#lists) for (const device of [0, 1]) this.#next(list, device);
    this.#nextCanary();
    this.#nextImport();
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { cluster, clients } = this.#scene;
    const endedMs = this.#nowMs;
    const isSwept = ({ table, row, limits: { keepNewest, expireAfterMs = Infinity } }: List): boolean => {
      const request = { table, row, level: 'QUORUM', limit: LIST_PAGE_ITEMS, forLimits: true } as const;
      const page = cluster.begin(clients[0]!.store.list(request, this.#scene.context()));
      cluster.clock.runUntil(() => page.state !== 'waiting', 60_000);
      // A write that had to choose between two clocks may be dated in the future.
      const due = page.state === 'done' && page.result.items.filter(({ writtenAtMs }) => writtenAtMs <= endedMs);
      return due && due.length <= (expireAfterMs < SWEPT_WITHIN_MS ? 0 : keepNewest!);
    };
    const untilMs = this.#nowMs + SWEPT_WITHIN_MS;
    const slow = this.#lists.filter(({ limits: { expireAfterMs = Infinity } }) => expireAfterMs >= SWEPT_WITHIN_MS);
    let forgottenAtMs = -Infinity;
    while (!this.#lists.every(isSwept) && this.#nowMs < untilMs) {
      // These lists are next due in hours. Without the sweep's progress, they are due at once.
      if (this.#nowMs - forgottenAtMs >= PASS_MS && !slow.every(isSwept)) {
        forgottenAtMs = this.#nowMs;
        cluster.begin(
          clients[0]!.store.clear({ table: SYSTEM_TABLE, row: 'limit-sweep', level: 'QUORUM' }, this.#scene.context()),
        );
      }
      // A canary's limit may still arrive, so the operator repeats the command.
      for (const list of this.#loosened)
        cluster.begin(tightenLimits(clients[0]!.store, listIdOf(list)!, list.limits, () => this.#scene.context(), this.#nowMs));
      cluster.clock.advance(5_000);
    }
    for (const { row } of this.#lists.filter((list) => !isSwept(list)))
      this.#scene.report('no-progress', `the sweep has not trimmed ${row}`);
    this.#running.unsubscribe();
    cluster.clock.advance(10_000);
    checkReads(this.#reads, this.#writes, (rule, what) => this.#scene.report(rule, what));
  }

  get #nowMs(): number {
    return this.#scene.cluster.clock.wallMs();
  }

  #open(gateway: Gateway, region: LeaverScene, pageItems: number): void {
    const { cluster, random } = region;
    const [store, clock] = [pagedStore(gateway, region, pageItems, this.#traces), clockOf(gateway, region)];
    this.#stores.set(gateway, store);
    const processes = this.#lists.map((list) => startProcess(store, clock, list, list.limits));
    this.#processes.set(gateway, processes);
    for (const [at, { table, row }] of this.#lists.entries()) {
      this.#running.add(processes[at]!.running);
      cluster.begin(processes[at]!.store.list({ table, row, limit: 1 }, region.context()));
    }
    const sweep$ = sweepLimitedLists({ store, engine: () => gateway.store, clock, random, onFailure: () => {} });
    this.#running.add(sweep$.subscribe());
  }

  #nextCanary(): void {
    const { random } = this.#scene;
    this.#scene.after(between(random, CANARY_EVERY_MS), () => {
      if (!this.#scene.isHarming) return;
      const [region, list, declared] = [random.pick(this.regions), random.pick(this.#lists), random.pick(WRONG_LIMITS)];
      const gateway = random.pick(region.clients);
      const process = startProcess(this.#stores.get(gateway)!, clockOf(gateway, region), list, declared);
      const keepsMore = (['keepNewest', 'expireAfterMs'] as const).some((limit) => limit in list.limits && !(limit in declared));
      if (keepsMore) this.#loosened.add(list);
      region.count(`limits: ${keepsMore ? 'looser' : 'stricter'} canary`);
      this.#canaries.set(list, { region, process });
      this.#running.add(process.running);
      this.#scene.after(between(random, CANARY_LASTS_MS), () => {
        process.running.unsubscribe();
        this.#canaries.delete(list);
        this.#nextCanary();
      });
    });
  }

  /** Imports a file that has the latest items of a list, with older dates. The shelf's checks need its device to be its only writer. */
  #nextImport(): void {
    const { random } = this.#scene;
    this.#scene.after(between(random, IMPORT_EVERY_MS), () => {
      if (!this.#scene.isHarming) return;
      const [region, list] = [random.pick(this.regions), random.pick(this.#lists.filter(({ row }) => row !== 'ann:shelf'))];
      const gateway = random.pick(region.clients);
      const latest = this.#itemCounts[this.#lists.indexOf(list)]!;
      const items = [latest - 2, latest, latest - 1].map((number) => {
        const writtenAtMs = Math.round(this.#nowMs - between(random, IMPORTED_AGE_MS));
        return { item: `item${number}`, position: '', value: VALUE, writtenAtMs };
      });
      const call = { list, region, beganMs: this.#nowMs, endedMs: Infinity, isAcknowledged: false, isImport: true };
      for (const { item, writtenAtMs } of items) this.#writes.push({ ...call, item, operation: ADD, datedMs: writtenAtMs });
      const [target, key] = [this.#stores.get(gateway)!, { table: list.table, row: list.row }];
      const context = (): CallContext => region.context();
      importLimit(target, key, clockOf(gateway, region), context)
        .pipe(
          concatMap((limit$) => mergeList({ target, context, limit$ }, key, of(items))),
          catchError(() => of(null)),
        )
        .subscribe((counts) => {
          if (counts?.outdated) region.count('limits: outdated import');
          this.#nextImport();
        });
    });
  }

  #next(list: List, device: number, retry?: { write: Write; pending?: PendingWrite | undefined }): void {
    const region = this.regions[device % this.regions.length]!;
    const { random } = region;
    const isShelf = list.row === 'ann:shelf';
    region.after(between(random, isShelf ? SHELF_PAUSE_MS : PAUSE_MS), () => {
      if (!region.isHarming) return;
      const canary = this.#canaries.get(list);
      const isCanary = canary?.region === region && random.fraction() < 0.5;
      const { store } = isCanary ? canary.process : this.#processes.get(random.pick(region.clients))![this.#lists.indexOf(list)]!;
      const call = { list, region, beganMs: this.#nowMs, endedMs: Infinity };
      const isRead = isShelf ? device === 1 : random.fraction() < 0.3;
      if (retry === undefined && isRead) return this.#read(call, device, store, isCanary);
      const write = retry?.write ?? { ...call, ...this.#choose(list, device), isAcknowledged: false, datedMs: 0 };
      if (retry === undefined) this.#writes.push(write);
      const { item, operation } = write;
      const [context, trace] = this.#trace(region, random.fraction() < 0.1 ? between(random, IMPATIENT_MS) : undefined);
      const ended = (): void => {
        Object.assign(write, { endedMs: this.#nowMs, datedMs: Math.max(write.datedMs, trace.datedMs) });
        this.#traces.delete(context.traceId);
      };
      store
        .write({ table: list.table, row: list.row, level: 'QUORUM', item, operation, pending: retry?.pending }, context)
        .subscribe({
          next: (reply) => {
            ended();
            Object.assign(write, { isAcknowledged: true, result: reply.item });
            if (write.datedMs === 0 && this.#loosened.has(list)) write.coordinatorMs = reply.item?.writtenAtMs;
            region.count(`limits: ${operation.kind}`);
            this.#next(list, device);
          },
          error: ({ pending, applied }: WriteFailure) => {
            ended();
            if (isShelf) return this.#next(list, device, { write, pending: pending ?? retry?.pending });
            if (applied === 'no' && retry === undefined) this.#writes.splice(this.#writes.indexOf(write), 1);
            this.#next(list, device, pending && random.fraction() < 0.7 ? { write, pending } : undefined);
          },
        });
    });
  }

  #choose(list: List, device: number): Change {
    const { random } = this.#scene;
    const [at, chance] = [this.#lists.indexOf(list), random.fraction()];
    const fields = [{ name: `device${device}`, json: String(this.#nowMs) }];
    if (list.row === 'ann:shelf') return this.#replaceOnShelf(this.#itemCounts[at]!++);
    if (list.row === 'ann:basket') {
      const item = `item${this.#itemCounts[at]}`;
      if (device === 1)
        return { item: chance < 0.15 ? item : 'other', operation: { kind: 'update', fields, defaults: DEFAULTS } };
      const last = this.#writes.findLast(
        (write) => write.item === item && write.list === list && write.result && !isUpsert(write),
      );
      const isAlive = last !== undefined && this.#nowMs < last.beganMs + 2_000 && fieldsOf(last.result!)['isSet'] === true;
      return isAlive
        ? { item, operation: { kind: 'update', fields } }
        : { item: `item${++this.#itemCounts[at]!}`, operation: ADD };
    }
    if (chance < 0.35) return { item: `item${++this.#itemCounts[at]!}`, operation: ADD };
    const item = `item${this.#itemCounts[at]! - random.below(5)}`;
    if (chance < 0.5) return { item, operation: REMOVE };
    if (list.table === 'user-sets')
      return { item, operation: chance < 0.75 ? ADD : { kind: 'add', value: VALUE, placement: 'first' } };
    return { item, operation: { kind: 'update', fields, ...(chance > 0.85 && { defaults: DEFAULTS }) } };
  }

  /** Adds two items that stay, and then alternates between adding an item and removing the older of the two others. */
  #replaceOnShelf(step: number): Change {
    if (step < 2) return { item: `kept${step}`, operation: ADD };
    if (step < 4) return { item: `item${step - 2}`, operation: { kind: 'add', value: VALUE, placement: 'first' } };
    const count = Math.floor(step / 2);
    if (step % 2 === 0) return { item: `item${count - 2}`, operation: REMOVE };
    return {
      item: `item${count}`,
      operation: { kind: 'add', value: VALUE, placement: this.#scene.random.pick(['first', 'last'] as const) },
    };
  }

  #read(call: Call, device: number, store: LimitedStore, isCanary: boolean): void {
    const { list, region } = call;
    const [context, trace] = this.#trace(region);
    const request = { table: list.table, row: list.row, level: 'QUORUM' } as const;
    const recent = this.#writes.findLast((write) => write.list === list && region.random.fraction() < 0.5);
    const asked = region.random.pick([undefined, '', recent?.item]);
    const reply$: Observable<{ readonly items: readonly (Item | null)[] }> =
      asked === undefined
        ? store.list({ ...request, limit: 400 }, context)
        : asked === ''
          ? store.list({ ...request, limit: 1, withTotal: true }, context)
          : store.get({ ...request, items: [asked] }, context);
    const ended = (): void => {
      this.#traces.delete(context.traceId);
      this.#next(list, device);
    };
    reply$.subscribe({
      next: ({ items }) => {
        // A new process may not know the time yet.
        const applied = isCanary || this.#loosened.has(list) ? {} : list.limits;
        const shown = { items: items.filter((one) => one !== null), left: trace.left, changedCount: trace.changed.size };
        this.#reads.push({ ...call, endedMs: this.#nowMs, asked, ...shown, applied });
        ended();
      },
      error: ended,
    });
  }

  #trace(region: LeaverScene, timeoutMs?: number): [CallContext, Trace] {
    const context = { ...region.context(timeoutMs), traceId: `limits-${this.#callCount++}` };
    const trace = { left: new Set<string>(), changed: new Set<string>(), versions: new Map<string, string>(), datedMs: 0 };
    this.#traces.set(context.traceId, trace);
    return [context, trace];
  }
}
