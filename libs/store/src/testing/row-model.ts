/**
 * The naive version of a row: it keeps every operation, and derives the live versions from all of them. It has no context, void set or
 * merge rule to get wrong. The causal map must equal it at any moment, whatever the order of operations.
 */
import { dotText } from '../core/causality/dot.js';
import type { Delta } from '../core/row/delta.js';

export class RowModel {
  readonly #applied = new Map<string, Delta>();

  apply(delta: Delta): void {
    this.#applied.set(dotText(delta.dot), delta);
  }

  merge(other: RowModel): void {
    for (const delta of other.#applied.values()) this.apply(delta);
  }

  /** Dots of all applied operations, sorted. */
  context(): string[] {
    return [...this.#applied.keys()].sort();
  }

  /** Dots of the versions that no applied operation supersedes, sorted. */
  live(): string[] {
    const superseded = this.#superseded();
    return [...this.#applied.values()]
      .filter((delta) => delta.version !== null && !superseded.has(dotText(delta.dot)))
      .map((delta) => dotText(delta.dot))
      .sort();
  }

  /** Dots that were superseded but never applied, sorted. */
  voided(): string[] {
    return [...this.#superseded()].filter((dot) => !this.#applied.has(dot)).sort();
  }

  #superseded(): Set<string> {
    return new Set([...this.#applied.values()].flatMap((delta) => delta.supersedes.map(dotText)));
  }
}
