/** The lists that every compared system holds, and the requests that it receives. All films are in the catalog. */
import { readFilms } from '@app/films';
import { SeededRandom } from '@app/time';
import type { LoadRequest } from '../../test/support/load/timed-load.js';

export const LIST_LENGTH = 20;
/** The fields that every favorite of the initial lists has. */
export const INITIAL = { addedAt: '2026-01-01T00:00:00.000Z', device: 'Living room TV' } as const;

/** The users `user-FIRST` to `user-(FIRST + COUNT - 1)`. */
export interface Users {
  readonly first: number;
  readonly count: number;
}

export class Workload {
  readonly films = readFilms();
  readonly #random = new SeededRandom(1);
  readonly #lengths: Uint32Array;

  constructor(readonly userCount: number) {
    this.#lengths = new Uint32Array(userCount).fill(LIST_LENGTH);
  }

  /** Yields each user with the ids of the films in the initial list. */
  *lists(): Generator<[string, string[]]> {
    for (let user = 0; user < this.userCount; user++)
      yield [`user-${user}`, Array.from({ length: LIST_LENGTH }, (_, at) => this.#filmOf(user, at))];
  }

  /** Returns the initial lists as a CSV file with a header. */
  csv(): string {
    const { addedAt, device } = INITIAL;
    const lines = [...this.lists()].flatMap(([user, films]) => films.map((film) => `${user},${film},${addedAt},${device}\n`));
    return `user,film,date,device\n${lines.join('')}`;
  }

  /** Adds a film that is new to the list of a random user. */
  add(urls: readonly string[], users: Users): LoadRequest {
    const user = this.#anyOf(users);
    return { method: 'PUT', url: `${this.#listUrl(urls, user)}/${this.#filmOf(user, this.#lengths[user]!++)}` };
  }

  list(urls: readonly string[], users: Users, limit: number = LIST_LENGTH): LoadRequest {
    return { method: 'GET', url: `${this.#listUrl(urls, this.#anyOf(users))}?limit=${limit}` };
  }

  home(urls: readonly string[], users: Users): LoadRequest {
    return { method: 'GET', url: `${this.#random.pick(urls)}/v1/users/user-${this.#anyOf(users)}/home` };
  }

  /** Returns the mixed workload, in which adds and reads alternate. */
  mixed(urls: readonly string[], writers: Users, readers: Users): (index: number) => LoadRequest {
    return (index) => (index % 2 === 0 ? this.add(urls, writers) : this.list(urls, readers));
  }

  #anyOf({ first, count }: Users): number {
    return first + this.#random.below(count);
  }

  /** As behind a load balancer, a user's requests reach any host. */
  #listUrl(urls: readonly string[], user: number): string {
    return `${this.#random.pick(urls)}/v1/users/user-${user}/favorites`;
  }

  #filmOf(user: number, index: number): string {
    return this.films[(user * LIST_LENGTH + index) % this.films.length]!.id;
  }
}
