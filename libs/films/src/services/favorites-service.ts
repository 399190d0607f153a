/** A user's favorites: a queue of films in the user's own order. */
import type { ErrorCode, Placement } from '@app/contracts';
import type { ItemCount, PendingWrite } from '@app/list-store';
import type {
  ConsistencyOptions,
  ListClear,
  ListWatch,
  LookupReply,
  PageReply,
  PageRequest,
  ReplyMetadata,
  ServiceCall,
} from '@app/services';

export interface Favorite {
  readonly film: string;
  /** ISO 8601, UTC, with milliseconds. */
  readonly addedAt: string;
  readonly addedFrom: { readonly zone: string | null; readonly device: string | null };
}

export interface FavoritesPageRequest extends PageRequest {
  readonly user: string;
  /** Returns only the films that were added with this device name. */
  readonly device?: string;
  /** Returns only the films of this genre. Case-insensitive. */
  readonly genre?: string;
}

export interface FavoritesLookup extends ConsistencyOptions {
  readonly user: string;
  readonly films: readonly string[];
}

/** `pending` resumes or supersedes an earlier write of unknown outcome: `WriteRequest.pending`. */
export interface FavoriteWrite extends ConsistencyOptions {
  readonly user: string;
  readonly film: string;
  readonly pending?: PendingWrite;
  /** See `ListWrite.expected`. */
  readonly expected?: Favorite | 'present' | null | undefined;
}

export interface AddFavorite extends FavoriteWrite {
  /** By default, a new film goes last, and an existing film keeps its position. */
  readonly position?: Placement;
  readonly device?: string;
  /** @internal See `WriteRequest.ageMs`. */
  readonly ageMs?: number | undefined;
}

export type FavoriteReply = ReplyMetadata & { readonly favorite: Favorite };

export type FavoritesClear = ListClear;

/** Names 1 to 500 distinct films, in `add` and `remove` together. */
export interface FavoritesBatch extends FavoritesClear {
  /** New films are appended in this order, and existing films keep their positions. */
  readonly add?: readonly string[];
  /** Applied before the adds. */
  readonly remove?: readonly string[];
  readonly device?: string;
  /** @internal See `WriteRequest.ageMs`. */
  readonly ageMs?: number | undefined;
}

export type FavoriteResult = { readonly film: string } &
  /** `favorite` is the entry in the list, or for `removed`, the entry that was removed. */
  (
    | { readonly result: 'added' | 'present' | 'removed'; readonly favorite: Favorite }
    | { readonly result: 'absent' }
    | { readonly result: 'rejected'; readonly error: { readonly code: ErrorCode; readonly detail: string } }
  );

/** Has one result for each film of `add`, and then one for each film of `remove`. */
export type FavoritesBatchReply = ReplyMetadata & { readonly results: readonly FavoriteResult[] };

export type ClearedFavorites = ReplyMetadata & { readonly removed: number };

export type FavoritesWatch = ListWatch;

/** A favorite with its position. Sort the list by `position` and then `film`, comparing both as ASCII. */
export interface PlacedFavorite extends Favorite {
  readonly position: string;
}

/** `added` replaces the favorite if the subscriber already has it. `moved` changes only the position. */
export type FavoriteChange =
  | { readonly kind: 'added' | 'moved'; readonly favorite: PlacedFavorite }
  | { readonly kind: 'removed'; readonly film: string };

/** Only the first event may have no changes: it confirms that the subscription works. */
export type FavoritesEvent =
  | { readonly kind: 'list'; readonly favorites: readonly PlacedFavorite[]; readonly seen: Uint8Array }
  | { readonly kind: 'changes'; readonly changes: readonly FavoriteChange[]; readonly seen: Uint8Array };

/** Reads and writes fail with the errors of `ListStore`; a failed write may carry the fields of `WriteFailure`. */
export interface FavoritesService {
  readonly page: ServiceCall<FavoritesPageRequest, PageReply<Favorite>>;
  readonly lookup: ServiceCall<FavoritesLookup, LookupReply<Favorite>>;
  readonly add: ServiceCall<AddFavorite, FavoriteReply>;
  readonly remove: ServiceCall<FavoriteWrite, ReplyMetadata>;
  readonly move: ServiceCall<FavoriteWrite & { readonly position: Placement }, FavoriteReply>;
  /**
   * Adds and removes many films. See `ListStore.writeAll`. An implementation may omit this method and `clear`. The client then
   * makes single writes instead.
   */
  readonly writeAll?: ServiceCall<FavoritesBatch, FavoritesBatchReply>;
  /** Removes every film. See `ListStore.clear`. */
  readonly clear?: ServiceCall<FavoritesClear, ClearedFavorites>;
  /** The number of lists that contain the film. Eventually consistent. */
  readonly count: ServiceCall<{ readonly film: string }, ItemCount>;
  /** Streams the changes to the list, made through any gateway, until unsubscribed. See `ListStore.watch`. */
  readonly watch: ServiceCall<FavoritesWatch, FavoritesEvent>;
}
