/**
 * Users who add and remove a few books in an indexed list, and readers who page through each book's owners. The index is declared once
 * rows exist, and an operator sometimes drops it. Rows and index entries rot, and disks run low.
 *
 * A query must list every user who surely had the book from its start to its end. At all times, a complete index must match its node's rows.
 */
import type { Observable } from 'rxjs';
import type { CallContext, Operation, RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { namesOf, type Token } from '@app/store';
import { addOf, entriesAt, entryKeysAt, indexErrors } from '@app/store/testing';
import type { ClusterScene } from './cluster-scene.js';
import { between } from './fault.js';

const WISHES = { table: 'user-sets', list: 'wishes' } as const;
const ROWS = Array.from({ length: 12 }, (_, user) => `wisher-${user}:wishes`);
const BOOKS = ['b1', 'b2', 'b3', 'b4'];
const PAUSE_MS = {
  write: [0, 300],
  query: [0, 800],
  declare: [1_000, 4_000],
  harm: [500, 3_000],
  check: [500, 1_500],
} as const satisfies Record<string, readonly [number, number]>;
const LOW_DISK_MS: readonly [number, number] = [100, 3_000];
/** Long enough for a rebuild, and for the sweep that follows it. */
const FINAL_TRIES = 300;

/** What is known about one user's wish for one book. */
interface Wish {
  /** When the add was acknowledged that nothing can have undone. */
  sureSinceMs: number;
  isBusy: boolean;
  /** A removal of unknown outcome cannot undo a later add, but that add may find the item and so write nothing new. */
  isSpoiled: boolean;
}

export class Wishers {
  readonly #wishes = new Map(
    ROWS.flatMap((row) =>
      BOOKS.map((book): [string, Wish] => [`${row} ${book}`, { sureSinceMs: Infinity, isBusy: false, isSpoiled: false }]),
    ),
  );

  constructor(private readonly scene: ClusterScene) {
    this.#repeat(PAUSE_MS.write, () => this.#write());
    this.#repeat(PAUSE_MS.query, () => this.#query(scene.random.pick(BOOKS), () => {}));
    this.#repeat(PAUSE_MS.declare, () => this.#declare());
    this.#repeat(PAUSE_MS.harm, () => this.#harm());
    this.#repeat(PAUSE_MS.check, () => this.#checkIndexes());
  }

  /** Call this after the faults have ended. */
  finish(): void {
    const { scene } = this;
    const { cluster } = scene;
    const members = (): string[] => cluster.membership.members.map(({ node }) => node).filter((name) => cluster.isUp(name));
    const isExact = (name: string): boolean =>
      this.#isReady(name) && !entriesAt(cluster, name, WISHES).some((entry) => entry.endsWith('*') && this.#holds(name, entry));
    const unlisted = new Set(BOOKS);
    for (let tries = 0; unlisted.size > 0 || !members().every(isExact); tries++) {
      if (tries === FINAL_TRIES) return scene.report('no-progress', 'an index is incomplete, or still has wildcards');
      this.#declare();
      for (const book of unlisted) this.#query(book, () => unlisted.delete(book));
      cluster.advance(1_000);
    }
    this.#checkIndexes();
  }

  get #nowMs(): number {
    return this.scene.cluster.clock.monotonicMs();
  }

  #repeat(pauseMs: readonly [number, number], task: () => void): void {
    const { scene } = this;
    scene.after(between(scene.random, pauseMs), () => {
      if (!scene.isHarming) return;
      task();
      this.#repeat(pauseMs, task);
    });
  }

  #declare(): void {
    this.#call((store, context) => store.ownerIndex!.declare(WISHES, context)).subscribe({ error: () => {} });
  }

  #write(): void {
    const { random } = this.scene;
    const [row, item] = [random.pick(ROWS), random.pick(BOOKS)];
    const wish = this.#wishes.get(`${row} ${item}`)!;
    if (wish.isBusy) return;
    const isAdd = random.fraction() < 0.6;
    wish.isBusy = true;
    if (!isAdd) wish.sureSinceMs = Infinity;
    const operation: Operation = isAdd ? addOf() : { kind: 'remove' };
    const request = { table: WISHES.table, row, item, level: 'QUORUM', operation } as const;
    this.#call((store, context) => store.write(request, context)).subscribe({
      next: () => {
        wish.isBusy = false;
        if (isAdd && !wish.isSpoiled) wish.sureSinceMs = Math.min(wish.sureSinceMs, this.#nowMs);
      },
      error: (error: { readonly applied?: string }) => {
        wish.isBusy = false;
        wish.isSpoiled ||= !isAdd && error.applied !== 'no';
      },
    });
  }

  #query(item: string, done: () => void): void {
    const { scene } = this;
    const [startMs, limit] = [this.#nowMs, scene.random.pick([1, 2, 3, 100])];
    const listed: string[] = [];
    const page = (after?: string): void => {
      this.#call((store, context) => store.ownerIndex!.candidates({ ...WISHES, item, limit, after }, context)).subscribe({
        next: ({ rows, next }) => {
          listed.push(...rows);
          if (next !== undefined && new Set(listed).size === listed.length) return page(next);
          scene.count('owners: queries checked');
          const missed = ROWS.filter((row) => this.#wishes.get(`${row} ${item}`)!.sureSinceMs < startMs && !listed.includes(row));
          if (missed.length > 0)
            scene.report('owner-missed', `the query for ${item} at ${startMs} ms lacks ${missed.join(', ')}`);
          if (next !== undefined || new Set(listed).size < listed.length)
            scene.report('shown-twice', `the owners of ${item} are ${listed.join()}`);
          done();
        },
        error: ({ code }: { readonly code: string }) => scene.count(`owners: ${code}`),
      });
    };
    page();
  }

  #harm(): void {
    const { scene } = this;
    const { cluster, random } = scene;
    const running = cluster.nodes.filter((name) => cluster.isUp(name));
    if (running.length === 0) return;
    const name = random.pick(running);
    const node = cluster.node(name);
    const key: RowKey = { table: WISHES.table, row: random.pick(ROWS) };
    const harm = random.pick(['row', 'row', 'row', 'entry', 'entry', 'disk', 'drop'] as const);
    if (harm === 'drop' && random.fraction() < 0.5) node.dropIndex(WISHES.list, 'operator', 2_000, () => {});
    else if (harm === 'disk') {
      node.room.setLevel('low');
      scene.after(between(random, LOW_DISK_MS), () => node.room.setLevel('ok'));
    } else if (harm === 'entry') {
      const entries = entryKeysAt(cluster, name, WISHES);
      if (entries.length > 0) cluster.rotRecord(name, random.pick(entries), random.below(32));
    } else if (harm === 'row' && node.rows.header(key).itemCount > 0 && scene.mayLoseDataAt(name, 'a record')) {
      cluster.rotRecord(name, namesOf(key).keys.header(), random.below(32));
      // The limits on faults see only the damage that a node has found.
      node.rows.markDamaged(key);
    } else return;
    scene.count(`owners: harm (${harm})`);
  }

  #checkIndexes(): void {
    const { scene } = this;
    for (const name of scene.cluster.nodes.filter((one) => this.#isReady(one))) {
      const errors = indexErrors(scene.cluster, name, WISHES);
      scene.count('owners: indexes checked');
      if (errors.length > 0) scene.report('index-differs', `the index of ${name} at ${this.#nowMs} ms: ${errors.join('; ')}`);
    }
  }

  /** Damage whose mark is not on disk yet has no wildcard either. */
  #isReady(name: string): boolean {
    const { cluster } = this.scene;
    if (!cluster.isUp(name)) return false;
    const { indexes, engine } = cluster.node(name).stats();
    return indexes[0]?.phase === 'ready' && engine.pendingBatches === 0;
  }

  /** A damaged row that has moved to other nodes is never rebuilt, and keeps its wildcard. */
  #holds(name: string, entry: string): boolean {
    const { ring } = this.scene.cluster;
    return ring.replicas(BigInt(entry.split(' ')[0]!) as Token).some(({ node }) => node === name);
  }

  #call<T>(call: (store: ListStore, context: CallContext) => Observable<T>): Observable<T> {
    const { scene } = this;
    return call(scene.random.pick(scene.clients.filter(({ isFrozen }) => !isFrozen)).store, scene.context());
  }
}
