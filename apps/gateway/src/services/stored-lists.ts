/** Tells the built-in pages what a team's page knows in advance: where the lists of its deployment are stored. */
import { type ClientCall, type LookupReply, type PageReply, waitsForEveryZone } from '@app/services';
import type { RequestContext } from '@app/nest/request/request-context';

/** The client of favorites, bookmarks or ratings. */
export interface FilmList<Entry> {
  readonly page: ClientCall<{ readonly user: string; readonly limit: number }, PageReply<Entry>>;
  readonly lookup: ClientCall<{ readonly user: string; readonly films: readonly string[] }, LookupReply<Entry>>;
}

export class StoredLists {
  /** @param tableOf returns the table of a list, if the list is in the built-in engine */
  constructor(private readonly tableOf: (list: FilmList<unknown>) => string | undefined) {}

  /**
   * Whether a request can afford to read the first page of a list, and then still make a lookup. Outside the built-in engine, a page
   * may be expensive, stale or not implemented.
   */
  isQuickToRead(list: FilmList<unknown>, user: string, { scope }: RequestContext): boolean {
    const table = this.tableOf(list);
    return table !== undefined && !waitsForEveryZone(scope.consistencyOf('read', { table, row: user }));
  }
}
