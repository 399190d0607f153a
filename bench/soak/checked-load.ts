/**
 * The requests of the soak. In turn, they add a film, read a list, look up an earlier add, and remove an add that was found. The
 * table therefore keeps its size, and every acknowledged add is checked after it has been through several faults.
 */
import type { SeededRandom } from '@app/time';
import type { LoadRequest } from '../../test/support/load/timed-load.js';

/** In each group of this many adds, one is never removed, and another goes to a list that has an event stream. */
const ONE_IN = 10;
/**
 * About this many films are added. With a new film for each add, the cached genres and the item counts would grow toward their bounds
 * for the whole run, which looks like a leak.
 */
const FILMS = 3_000;

export interface CheckedRequest {
  readonly method: LoadRequest['method'];
  readonly path: string;
  /** @param failure null for success, and otherwise as `send` reports it */
  readonly settle?: (failure: string | null) => void;
}

export interface LoadShape {
  readonly users: number;
  /** The first users, whose lists have event streams. */
  readonly watchedUsers: number;
  /** How many later adds are acknowledged before an add is looked up. */
  readonly lagAdds: number;
}

export class CheckedLoad {
  acknowledged = 0;
  removed = 0;
  /** The paths of the acknowledged adds that a quorum read did not find. */
  readonly lost: string[] = [];
  readonly #unchecked: string[] = [];
  readonly #found: string[] = [];
  readonly #kept: string[] = [];
  readonly #addsByUser = new Map<number, number>();
  #requests = 0;
  #adds = 0;

  constructor(
    private readonly shape: LoadShape,
    private readonly random: SeededRandom,
  ) {}

  next(): CheckedRequest {
    const turn = this.#requests++ % 4;
    if (turn === 0) return this.#add();
    if (turn === 2 && this.#unchecked.length > this.shape.lagAdds)
      return this.#lookUp(this.#unchecked.shift()!, (path) => this.#found.push(path));
    if (turn === 3 && this.#found.length > 0) return this.#remove(this.#found.shift()!);
    return { method: 'GET', path: listOf(this.random.below(this.shape.users)) };
  }

  /** Returns a lookup for each add that remains. A lookup that fails is returned again by the next call. */
  finalLookups(): CheckedRequest[] {
    return [...this.#kept.splice(0), ...this.#unchecked.splice(0)].map((path) => this.#lookUp(path, () => {}));
  }

  #add(): CheckedRequest {
    const number = this.#adds++;
    const { users, watchedUsers } = this.shape;
    const user = this.random.below(number % ONE_IN === 1 ? watchedUsers : users);
    const earlierAdds = this.#addsByUser.get(user) ?? 0;
    this.#addsByUser.set(user, earlierAdds + 1);
    // A list never gets a film twice, so one add cannot hide the loss of another.
    const path = `${listOf(user)}/soak-${(user % FILMS) + earlierAdds}`;
    const settle = (failure: string | null): void => {
      if (failure !== null) return;
      this.acknowledged++;
      (number % ONE_IN === 0 ? this.#kept : this.#unchecked).push(path);
    };
    return { method: 'PUT', path, settle };
  }

  #lookUp(path: string, onFound: (path: string) => void): CheckedRequest {
    const settle = (failure: string | null): void => {
      if (failure === null) onFound(path);
      else (failure.startsWith('404 ') ? this.lost : this.#unchecked).push(path);
    };
    return { method: 'GET', path, settle };
  }

  #remove(path: string): CheckedRequest {
    return {
      method: 'DELETE',
      path,
      settle: (failure) => {
        if (failure === null) this.removed++;
        else this.#found.push(path);
      },
    };
  }
}

export const listOf = (user: number): string => `/v1/users/user-${user}/favorites`;
