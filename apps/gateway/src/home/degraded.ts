/** Collects the degraded parts of a page. Parts with the same cause share an entry. */
import type { Served } from '@app/circuit';
import { causeOf } from '@app/nest/services/or-missing';
import type { DegradedPart, HomePart } from './home-view.js';

export class DegradedParts {
  readonly #entries = new Map<string, DegradedPart>();

  /**
   * Adds a part if it is degraded.
   * @param where a row id or `row/film`; omit it for the whole page
   */
  note(part: HomePart, served: Served<unknown>, where?: string): void {
    if (served.degraded) this.add(part, causeOf(served), served.value !== null, where);
  }

  add(part: HomePart, cause: string | null, earlier: boolean, where?: string): void {
    const key = `${part} ${cause} ${earlier}`;
    const entry = this.#entries.get(key) ?? { part, cause, earlier, where: [] };
    if (where !== undefined) entry.where.push(where);
    this.#entries.set(key, entry);
  }

  all(): DegradedPart[] {
    return [...this.#entries.values()];
  }
}
