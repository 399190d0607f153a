/**
 * A naive reference model of a row, which keeps every operation and derives the live versions from the full history. It has no
 * context, void set or merge rule that could be wrong. The causal map must always match it, for any order of operations.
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

  /** Returns the sorted dots of all applied operations. */
  context(): string[] {
    return [...this.#applied.keys()].sort();
  }

  /** Returns the sorted dots of the versions that no applied operation supersedes. */
  live(): string[] {
    const superseded = this.#superseded();
    return [...this.#applied.values()]
      .filter((delta) => delta.version !== null && !superseded.has(dotText(delta.dot)))
      .map((delta) => dotText(delta.dot))
      .sort();
  }

  /** Returns the sorted dots that were superseded but never applied. */
  voided(): string[] {
    return [...this.#superseded()].filter((dot) => !this.#applied.has(dot)).sort();
  }

  #superseded(): Set<string> {
    return new Set([...this.#applied.values()].flatMap((delta) => delta.supersedes.map(dotText)));
  }
}
