/**
 * Simulates pairs of devices that share lists with limits (libs/services/retention/README.md), while every gateway sweeps. They write
 * mostly the items that are about to be evicted or to expire. The checks use the true time, which the gateways do not know.
 */
import { type Observable, of, Subscription, tap } from 'rxjs';
import type { Item, Operation, RowKey } from '@app/contracts';
import type { ListStore, PendingWrite, WriteFailure } from '@app/list-store';
import { limitedStore, type LimitedStore, sweepLimitedLists } from '@app/retention';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';
import type { LeaverScene } from './leavers.js';

interface List extends RowKey {
  readonly limits: { readonly keepNewest?: number; readonly expireAfterMs?: number };
}

/** Times are true wall times. */
interface Call {
  readonly list: List;
  readonly region: LeaverScene;
  readonly beganMs: number;
  endedMs: number;
}

interface Write extends Call {
  readonly item: string;
  readonly operation: Operation;
  isAcknowledged: boolean;
}

interface Read extends Call {
  readonly items: readonly Item[];
  /** False if an eviction failed, so that the read may only have hidden an item. */
  readonly isFinal: boolean;
}

const LISTS: readonly List[] = [
  { table: 'user-sets', row: 'ann:history', limits: { keepNewest: 3 } },
  { table: 'user-sets', row: 'ann:recent', limits: { expireAfterMs: 2_000 } },
  { table: 'user-maps', row: 'smith@cart', limits: { keepNewest: 3, expireAfterMs: 3_000 } },
];
const PAUSE_MS: readonly [number, number] = [0, 800];
const IMPATIENT_MS: readonly [number, number] = [2, 60];
/** The error of the agreed time. */
const SLACK_MS = 20;
const SWEPT_WITHIN_MS = 300_000;
const VALUE = Buffer.from('\u0001{"whole":true}');

const fieldsOf = ({ value }: Item): Record<string, unknown> => JSON.parse(Buffer.from(value.subarray(1)).toString());

export class LimitedLists {
  readonly #writes: Write[] = [];
  readonly #reads: Read[] = [];
  readonly #stores = new Map<Gateway, readonly LimitedStore[]>();
  readonly #itemCounts = LISTS.map(() => 0);
  readonly #sweeping = new Subscription();
  readonly #scene: LeaverScene;
  #failedEvictions = 0;

  /** @param regions those that are never destroyed */
  constructor(private readonly regions: readonly LeaverScene[]) {
    this.#scene = regions[0]!;
    // A gateway first measures the time once it knows the ring.
    this.#scene.cluster.clock.advance(100);
    for (const region of regions) for (const gateway of region.clients) this.#open(gateway, region);
    this.#scene.cluster.clock.advance(3_000);
    for (const list of LISTS) for (const device of [0, 1]) this.#next(list, device);
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { cluster, clients } = this.#scene;
    const isSwept = ({ table, row, limits }: List): boolean => {
      const page = cluster.begin(clients[0]!.store.list({ table, row, level: 'QUORUM', limit: 1 }, this.#scene.context()));
      cluster.clock.runUntil(() => page.state !== 'waiting', 60_000);
      return page.state === 'done' && page.result.total! <= (limits.expireAfterMs ? 0 : limits.keepNewest!);
    };
    const untilMs = this.#nowMs + SWEPT_WITHIN_MS;
    while (!LISTS.every(isSwept) && this.#nowMs < untilMs) cluster.clock.advance(5_000);
    if (this.#nowMs >= untilMs) this.#scene.report('no-progress', 'the sweep has not trimmed a list');
    this.#sweeping.unsubscribe();
    cluster.clock.advance(10_000);
    for (const read of this.#reads) this.#check(read);
  }

  get #nowMs(): number {
    return this.#scene.cluster.clock.wallMs();
  }

  #open(gateway: Gateway, { cluster, random }: LeaverScene): void {
    const { store } = gateway;
    const clock = cluster.clock.at(() => {
      const host = cluster.nodes.find((node) => node.startsWith(gateway.zone));
      return host === undefined ? 0 : cluster.skewOf(host);
    });
    const counted: LimitedStore & Pick<ListStore, 'retention'> = {
      write: (...call) => store.write(...call),
      writeAll: (...call) => store.writeAll(...call),
      clear: (...call) => store.clear(...call),
      list: (...call) => store.list(...call),
      get: (...call) => store.get(...call),
      watch: (...call) => store.watch(...call),
      retention: {
        ...store.retention,
        evict: (...call) =>
          store.retention
            .evict(...call)
            .pipe(tap({ next: () => this.#scene.count('limits: eviction'), error: () => this.#failedEvictions++ })),
      },
    };
    const stores = LISTS.map(({ limits }) => limitedStore(counted, limits, clock));
    this.#stores.set(gateway, stores);
    for (const [at, { table, row }] of LISTS.entries())
      cluster.begin(stores[at]!.list({ table, row, limit: 1 }, this.#scene.context()));
    const lists = LISTS.map(({ table, row, limits }) => ({ table, limits, hasRow: (key: RowKey) => key.row === row }));
    // The sweep first measures the time during the faults, where only a correct clock of its own keeps it within SLACK_MS.
    const ports = { store, engine: () => store, lists: () => of(lists), clock: cluster.clock, random, onFailure: () => {} };
    this.#sweeping.add(sweepLimitedLists(ports).subscribe());
  }

  #next(list: List, device: number, retry?: { write: Write; pending: PendingWrite }): void {
    const region = this.regions[device % this.regions.length]!;
    const { random } = region;
    region.after(between(random, PAUSE_MS), () => {
      if (!region.isHarming) return;
      const store = this.#stores.get(random.pick(region.clients))![LISTS.indexOf(list)]!;
      const rowRequest = { table: list.table, row: list.row, level: 'QUORUM' } as const;
      const call = { list, region, beganMs: this.#nowMs, endedMs: Infinity };
      if (retry === undefined && random.fraction() < 0.3)
        return this.#read(call, device, store.list({ ...rowRequest, limit: 100 }, region.context()));
      const write = retry?.write ?? { ...call, ...this.#choose(list, device), isAcknowledged: false };
      if (retry === undefined) this.#writes.push(write);
      const context = random.fraction() < 0.1 ? region.context(between(random, IMPATIENT_MS)) : region.context();
      store.write({ ...rowRequest, item: write.item, operation: write.operation, pending: retry?.pending }, context).subscribe({
        next: () => {
          Object.assign(write, { endedMs: this.#nowMs, isAcknowledged: true });
          region.count(`limits: ${write.operation.kind}`);
          this.#next(list, device);
        },
        error: ({ pending }: WriteFailure) => {
          write.endedMs = this.#nowMs;
          if (pending === undefined && retry === undefined) this.#writes.splice(this.#writes.indexOf(write), 1);
          this.#next(list, device, pending && random.fraction() < 0.7 ? { write, pending } : undefined);
        },
      });
    });
  }

  #choose(list: List, device: number): Pick<Write, 'item' | 'operation'> {
    const { random } = this.#scene;
    const [at, chance] = [LISTS.indexOf(list), random.fraction()];
    if (chance < 0.35) return { item: `item${++this.#itemCounts[at]!}`, operation: { kind: 'add', value: VALUE } };
    const item = `item${this.#itemCounts[at]! - random.below(5)}`;
    if (chance < 0.5) return { item, operation: { kind: 'remove' } };
    if (list.table === 'user-sets') return { item, operation: { kind: 'add', value: VALUE } };
    const fields = [{ name: `device${device}`, json: String(this.#nowMs) }];
    return { item, operation: { kind: 'update', fields, ...(chance > 0.85 && { defaults: VALUE }) } };
  }

  #read(call: Call, device: number, page$: Observable<Pick<Read, 'items'>>): void {
    const failedBefore = this.#failedEvictions;
    page$.subscribe({
      next: ({ items }) => {
        this.#reads.push({ ...call, endedMs: this.#nowMs, items, isFinal: this.#failedEvictions === failedBefore });
        this.#next(call.list, device);
      },
      error: () => this.#next(call.list, device),
    });
  }

  #check(read: Read): void {
    const { keepNewest = Infinity, expireAfterMs = Infinity } = read.list.limits;
    const report: LeaverScene['report'] = (rule, what) =>
      this.#scene.report(rule, `${read.list.row} at ${read.beganMs}: ${what}`);
    const all = this.#writes.filter(({ list, beganMs }) => list === read.list && beganMs <= read.endedMs);
    const writes = all.filter(({ operation }) => operation.kind !== 'remove');
    const precedes = (write: Write, call: Call): boolean =>
      write.isAcknowledged && write.region === call.region && write.endedMs < call.beganMs;

    if (read.items.length > keepNewest) report('broken-invariant', `${read.items.length} items are shown`);
    for (const shown of read.items) {
      const own = writes.filter(({ item }) => item === shown.item);
      if (own.every(({ endedMs }) => endedMs + expireAfterMs + SLACK_MS < read.beganMs))
        report('broken-invariant', `${shown.item} has expired`);
      if (fieldsOf(shown)['whole'] !== true) report('broken-invariant', `${shown.item} has lost a field`);
      const lacksIt = (earlier: Read): boolean =>
        earlier.list === read.list &&
        earlier.region === read.region &&
        earlier.isFinal &&
        earlier.endedMs < read.beganMs &&
        own.every((write) => precedes(write, earlier)) &&
        !earlier.items.some(({ item }) => item === shown.item);
      if (this.#reads.some(lacksIt)) report('broken-invariant', `${shown.item} has returned`);
    }
    for (const write of writes.filter((one) => precedes(one, read) && one.beganMs + expireAfterMs - SLACK_MS > read.endedMs)) {
      const { item, operation } = write;
      const rivals = all.filter((other) => other.item === item && !precedes(other, write)).map((other) => other.operation.kind);
      const newer = new Set(
        writes.filter((other) => other.item !== item && other.endedMs >= write.beganMs - SLACK_MS).map((other) => other.item),
      );
      if (rivals.includes('remove') || newer.size >= keepNewest) continue;
      const shown = read.items.find((one) => one.item === item);
      if (shown === undefined) report('add-lost', `${item}, written at ${write.beganMs}, is missing`);
      else if (
        operation.kind === 'update' &&
        !rivals.includes('add') &&
        !(Number(fieldsOf(shown)[operation.fields[0]!.name]) >= write.beganMs - SLACK_MS)
      )
        report('add-lost', `the update of ${item} at ${write.beganMs} is missing`);
    }
  }
}
