/**
 * Checks whether a list behaved like a single, unreplicated set: each operation must be assigned an instant between its start and
 * end such that every read shows exactly the result of the preceding adds and removes. Checking each film separately is not
 * enough, because reads {x} and {y} can be valid for each film and still have no common order.
 *
 * The search is Wing and Gong's algorithm in Lowe's just-in-time form. It walks the history in time order and maintains a set of
 * configurations, each a list state plus the open operations that have already taken effect. An operation takes effect only when
 * a response requires it. Three rules keep the set small without losing any valid order:
 *
 * - A read takes effect as soon as a state matches it, since it changes nothing.
 * - Identical writes with unknown outcomes are interchangeable, so they are only counted. One is used only when an open read or
 *   move needs it.
 * - If two configurations differ only in the unknown writes they used, the one that used fewer is kept.
 *
 * A history with more than MAX_FILMS films, more than MAX_OPEN open operations or too many configurations throws HistoryTooLarge.
 * It is never reported as correct.
 *
 * Sources: Wing and Gong, Testing and verifying concurrent objects (1993); Lowe, Testing for linearizability (2017).
 */
import { isWrite, type Operation, type WriteOperation } from './history.js';

export const MAX_FILMS = 30;
export const MAX_OPEN = 30;
const MAX_CONFIGURATIONS = 200_000;

export class HistoryTooLarge extends Error {}

export interface NotLinearizable {
  /** The first operation whose response cannot be explained by any ordering. */
  readonly operation: Operation;
  /** The possible contents of the list at that moment. */
  readonly possible: readonly (readonly string[])[];
}

interface Configuration {
  readonly state: number;
  /** Open operations that have taken effect, one bit per slot. */
  readonly done: number;
  /** How many unknown writes of each kind were used. */
  readonly used: readonly number[];
}

interface Open {
  readonly operation: Operation;
  readonly bit: number;
  /** Bit mask of the films that a read shows, or of the film that a write changes. */
  readonly mask: number;
}

/**
 * Returns the first response that cannot be linearized, or null if the history is linearizable.
 * @param operations the operations on one list. Rejected operations and incomplete reads are ignored.
 * @throws HistoryTooLarge
 */
export function findNonLinearizable(
  operations: readonly Operation[],
  maxConfigurations = MAX_CONFIGURATIONS,
): NotLinearizable | null {
  return new Search(operations, maxConfigurations).run();
}

class Search {
  readonly #films: readonly string[];
  readonly #open = new Map<Operation, Open>();
  /** Writes with unknown outcomes, grouped by effect, with the number that have begun. */
  readonly #unknown: { readonly kind: 'add' | 'remove'; readonly mask: number; begun: number }[] = [];
  #configurations: Configuration[] = [{ state: 0, done: 0, used: [] }];

  constructor(
    readonly operations: readonly Operation[],
    readonly maxConfigurations: number,
  ) {
    this.#films = [
      ...new Set(operations.flatMap((each) => (isWrite(each) ? [each.film] : each.outcome === 'acknowledged' ? each.films : []))),
    ];
    if (this.#films.length > MAX_FILMS)
      throw new HistoryTooLarge(`${this.#films.length} films in one list; at most ${MAX_FILMS} can be checked`);
  }

  run(): NotLinearizable | null {
    for (const { operation, isAnswer } of this.#events()) {
      if (!isAnswer) this.#begin(operation);
      else if (!this.#answer(operation)) {
        return {
          operation,
          possible: [...new Set(this.#configurations.map(({ state }) => state))].map((state) => this.#namesOf(state)),
        };
      }
    }
    return null;
  }

  /** Orders events by time. On a tie, starts precede responses, so that the operations count as overlapping. */
  #events(): { operation: Operation; isAnswer: boolean }[] {
    const events: { operation: Operation; isAnswer: boolean; atMs: number }[] = [];
    for (const operation of this.operations) {
      if (operation.outcome === 'refused' || (operation.kind === 'read' && operation.outcome !== 'acknowledged')) continue;
      events.push({ operation, isAnswer: false, atMs: operation.startMs });
      if (operation.outcome === 'acknowledged') events.push({ operation, isAnswer: true, atMs: operation.endMs! });
    }
    return events.sort((a, b) => a.atMs - b.atMs || Number(a.isAnswer) - Number(b.isAnswer));
  }

  #begin(operation: Operation): void {
    if (operation.outcome === 'unknown') return this.#beginUnknown(operation as WriteOperation);
    let taken = 0;
    for (const { bit } of this.#open.values()) taken |= bit;
    let slot = 0;
    while ((taken >>> slot) & 1) slot++;
    if (slot >= MAX_OPEN) throw new HistoryTooLarge(`more than ${MAX_OPEN} operations are open at once`);
    const films = operation.kind === 'read' ? operation.films : [operation.film];
    this.#open.set(operation, { operation, bit: 1 << slot, mask: this.#maskOf(films) });
  }

  #beginUnknown({ kind, film }: WriteOperation): void {
    if (kind === 'move' || kind === 'update') return; // It adds or removes nothing, and no response shows that it found the film.
    const mask = this.#maskOf([film]);
    const same = this.#unknown.find((each) => each.kind === kind && each.mask === mask);
    if (same === undefined) this.#unknown.push({ kind, mask, begun: 1 });
    else same.begun++;
  }

  /** Applies the operation in every configuration that allows it. Returns false if none does. */
  #answer(operation: Operation): boolean {
    const { bit } = this.#open.get(operation)!;
    const kept = new FewestUsed();
    const reached = new FewestUsed();
    const toVisit: Configuration[] = [];
    const visit = (configuration: Configuration): void => {
      const settled = this.#withReads(configuration);
      if (settled.done & bit) kept.add({ ...settled, done: settled.done & ~bit });
      else if (reached.add(settled)) toVisit.push(settled);
      if (reached.size + kept.size > this.maxConfigurations) {
        throw new HistoryTooLarge(`more than ${this.maxConfigurations} ways to order the operations up to ${operation.id}`);
      }
    };
    for (const configuration of this.#configurations) visit(configuration);
    for (let next = toVisit.pop(); next !== undefined; next = toVisit.pop())
      for (const successor of this.#successors(next)) visit(successor);
    if (kept.size === 0) return false;
    this.#open.delete(operation);
    this.#configurations = [...kept.values()];
    return true;
  }

  /** Applies the open reads that match this state exactly, and the open moves of films that it contains. */
  #withReads({ state, done, used }: Configuration): Configuration {
    for (const { operation, bit, mask } of this.#open.values()) {
      const isSatisfied = operation.kind === 'read' ? state === mask : operation.kind === 'move' && (state & mask) !== 0;
      if (isSatisfied) done |= bit;
    }
    return { state, done, used };
  }

  *#successors({ state, done, used }: Configuration): Iterable<Configuration> {
    for (const { operation, bit, mask } of this.#open.values()) {
      if (done & bit) continue;
      if (operation.kind === 'add') yield { state: state | mask, done: done | bit, used };
      if (operation.kind === 'remove') yield { state: state & ~mask, done: done | bit, used };
    }
    for (const [index, { kind, mask, begun }] of this.#unknown.entries()) {
      const after = kind === 'add' ? state | mask : state & ~mask;
      const count = used[index] ?? 0;
      if (after === state || count >= begun || !this.#isWanted(kind, mask, done)) continue;
      const more = this.#unknown.map((_, at) => (used[at] ?? 0) + Number(at === index));
      yield { state: after, done, used: more };
    }
  }

  /** Whether an open operation needs the effect of this write. If none does, the write can be deferred. */
  #isWanted(kind: 'add' | 'remove', film: number, done: number): boolean {
    for (const { operation, bit, mask } of this.#open.values()) {
      if (done & bit) continue;
      const isFilmWanted = (mask & film) !== 0;
      if (operation.kind === 'read' && isFilmWanted === (kind === 'add')) return true;
      if (operation.kind === 'move' && isFilmWanted && kind === 'add') return true;
    }
    return false;
  }

  #maskOf(films: readonly string[]): number {
    return films.reduce((mask, film) => mask | (1 << this.#films.indexOf(film)), 0);
  }

  #namesOf(state: number): string[] {
    return this.#films.filter((_, index) => (state >>> index) & 1);
  }
}

/** A set of configurations that drops any that equals another but used more unknown writes. */
class FewestUsed {
  readonly #byKey = new Map<string, Configuration[]>();
  size = 0;

  /** Returns false if the set already has an equal or better configuration. */
  add(configuration: Configuration): boolean {
    const key = `${configuration.state}/${configuration.done}`;
    const others = this.#byKey.get(key) ?? [];
    if (others.some((other) => usesNoMore(other, configuration))) return false;
    const left = others.filter((other) => !usesNoMore(configuration, other));
    left.push(configuration);
    this.size += left.length - others.length;
    this.#byKey.set(key, left);
    return true;
  }

  *values(): Iterable<Configuration> {
    for (const configurations of this.#byKey.values()) yield* configurations;
  }
}

function usesNoMore(one: Configuration, other: Configuration): boolean {
  return one.used.every((count, index) => count <= (other.used[index] ?? 0));
}
