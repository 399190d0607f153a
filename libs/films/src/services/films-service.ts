/** The film catalog, by id and by page. It is the same for all users and seldom changes. */
import type { Film } from '../index.js';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ServiceCall } from '@app/services';

export interface FilmsLookup extends ConsistencyOptions {
  readonly films: readonly string[];
}

export interface FilmsPageRequest extends PageRequest {
  /** A case-insensitive genre name. If omitted, the whole catalog is listed. A genre without films returns an empty page. */
  readonly genre?: string;
}

export interface FilmsPage extends PageReply<Film> {
  /** The number of films on all pages, if the service can count them. */
  readonly total?: number;
  /**
   * A string that changes whenever any film changes, and that all instances of the service agree on. Gateways check it every second.
   * Without it, they must read the whole catalog periodically.
   */
  readonly version?: string;
}

export interface FilmsService {
  /** Errors: those of a store read. */
  readonly lookup: ServiceCall<FilmsLookup, LookupReply<Film>>;
  /** Lists films in catalog order. Errors: REQUEST_INVALID for a malformed genre name, and the store's read errors. */
  readonly page: ServiceCall<FilmsPageRequest, FilmsPage>;
  /** Lists films by descending rating. */
  readonly topRated: ServiceCall<PageRequest, PageReply<Film>>;
}
