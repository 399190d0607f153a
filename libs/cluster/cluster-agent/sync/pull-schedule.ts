/**
 * Decides from which store nodes a process pulls the cluster state, and when. Every second, it pulls from the next of its neighbors
 * (../neighbors.ts). A store node also receives every write at once, so in a large cluster it pulls less often as long as its pulls
 * return no changes.
 *
 * A new connection costs several times as much as a pull. A failure therefore never causes more calls: on a busy machine, their handshakes
 * would cause further failures.
 */
import type { StartedProcess } from '@app/admin-api';
import { type Address, textOfAddresses } from '@app/environment';
import { backoffMs } from '@app/time';
import { neighborsOf } from '../neighbors.js';
import { storesIn } from '../principals.js';
import { patienceIn, type SyncContext } from './sync-context.js';

const PULLS_AT_ONCE = 2;
/** How many further nodes a process tries at once while it has reached none. */
const SPARES_AT_ONCE = 3;
/** The first and the longest pause after a pull has timed out. */
const SLOW_PAUSE_MS = [2_000, 8_000] as const;

export type PullOutcome = 'done' | 'failed' | 'timed-out';

interface Failure {
  /** Consecutive timeouts. A refused connection costs little, and is tried again without a pause. */
  readonly timeouts: number;
  readonly retryAtMs: number;
}

interface Sources {
  readonly neighbors: readonly Address[];
  /** The seeds that are not the address of a known store node. */
  readonly strangers: readonly Address[];
  readonly others: readonly Address[];
}

export const placeOf = (source: Address): string => textOfAddresses([source]);

export class PullSchedule {
  #rotation = 0;
  #spareIndex = 0;
  /** The number of upcoming rounds to skip. */
  #skipsLeft = 0;
  /** By address, for the sources whose last pull failed. */
  readonly #failures = new Map<string, Failure>();
  readonly #busy = new Set<string>();

  constructor(private readonly context: SyncContext) {}

  /** Whether the last pulls from most neighbors have failed. */
  get hasLostMostNeighbors(): boolean {
    const { neighbors } = this.#sources();
    return 2 * neighbors.filter(this.#hasFailed).length > neighbors.length;
  }

  /** Returns the store nodes that a process asks before it starts. */
  claimSources(): Address[] {
    const { neighbors, strangers } = this.#sources();
    return [...neighbors, ...strangers.slice(0, SPARES_AT_ONCE)];
  }

  /** Returns the sources of this round, for a process that has reached no store node yet. */
  firstSources(): Address[] {
    const { neighbors, strangers, others } = this.#sources();
    const spares = [...strangers, ...(this.#failures.size > 0 ? others : [])];
    const isLarge = patienceIn(this.context) > 1;
    const known = isLarge ? neighbors.slice(0, 1).map(() => neighbors[this.#rotation++ % neighbors.length]!) : neighbors;
    const next = spares.slice(0, isLarge ? 1 : SPARES_AT_ONCE).map(() => spares[this.#spareIndex++ % spares.length]!);
    return [...known, ...next];
  }

  /** Returns the source of this round, or undefined if the round is skipped. */
  nextSource(): Address | undefined {
    const { clock, options } = this.context;
    if (this.#skipsLeft-- > 0 && !clock.activity?.isIdle) return undefined;
    const source = this.#rotate();
    if (source !== undefined && options.role === 'store') this.#skipsLeft = Math.floor(patienceIn(this.context)) - 1;
    return source;
  }

  /** Call this when a pull has returned changes, because more may follow. */
  stopSkipping(): void {
    this.#skipsLeft = 0;
  }

  /** Returns whether a pull from the source may begin now. If so, the caller must `end` it. */
  begin(source: Address): boolean {
    const place = placeOf(source);
    const isPaused = this.context.clock.monotonicMs() < (this.#failures.get(place)?.retryAtMs ?? -Infinity);
    if (isPaused || this.#busy.has(place) || (patienceIn(this.context) > 1 && this.#busy.size >= PULLS_AT_ONCE)) return false;
    this.#busy.add(place);
    return true;
  }

  end(source: Address, outcome: PullOutcome): void {
    const { clock, random } = this.context;
    const place = placeOf(source);
    this.#busy.delete(place);
    if (outcome === 'done') return void this.#failures.delete(place);
    const before = this.#failures.get(place);
    if (before === undefined) clock.activity?.note();
    const timeouts = outcome === 'timed-out' ? (before?.timeouts ?? 0) + 1 : 0;
    const pauseMs = timeouts === 0 ? 0 : backoffMs(timeouts, ...SLOW_PAUSE_MS, random.fraction());
    this.#failures.set(place, { timeouts, retryAtMs: clock.monotonicMs() + pauseMs });
  }

  /** The neighbors alternate. One more round goes to the unknown seeds, and to the other nodes if a neighbor has failed. */
  #rotate(): Address | undefined {
    const { neighbors, strangers, others } = this.#sources();
    // An idle process pulls too rarely to keep several connections open. The first neighbors of all nodes form a ring.
    const [first] = neighbors;
    if (this.context.clock.activity?.isIdle && first !== undefined && !this.#hasFailed(first)) return first;
    const spares = [...strangers, ...(neighbors.some(this.#hasFailed) ? others : [])];
    const round = this.#rotation++ % (neighbors.length + Math.min(1, spares.length));
    return neighbors[round] ?? spares[this.#spareIndex++ % spares.length];
  }

  /** Returns the admin ports of the other store nodes, and the seeds. */
  #sources(): Sources {
    const { name, address, seeds } = this.context.options;
    const stores = storesIn(this.context.state);
    const addressesOf = (processes: readonly StartedProcess[]): Address[] =>
      processes.map((store) => ({ host: store.address.host, port: store.address.adminPort }));
    const listed = new Set([placeOf({ host: address.host, port: address.adminPort })]);
    const unlisted = (sources: readonly Address[]): Address[] =>
      sources.filter((source) => !listed.has(placeOf(source)) && listed.add(placeOf(source)));
    const neighbors = unlisted(addressesOf(neighborsOf(name, stores)));
    const others = unlisted(addressesOf(stores.filter((store) => store.name !== name)));
    return { neighbors, others, strangers: unlisted(seeds) };
  }

  readonly #hasFailed = (source: Address): boolean => this.#failures.has(placeOf(source));
}
