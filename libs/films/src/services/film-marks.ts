/**
 * Marks that a user leaves on films, one per film: bookmarks (seconds watched) and ratings (stars). Setting a mark replaces the earlier
 * one. If two are set concurrently, the one with the later timestamp wins.
 */
import type { PendingWrite } from '@app/list-store';
import type { ConsistencyOptions, LookupReply, PageReply, PageRequest, ReplyMetadata, ServiceCall } from '@app/services';

export interface MarkPath {
  readonly user: string;
  readonly film: string;
}

/** `pending` resumes or supersedes an earlier write of unknown outcome: `WriteRequest.pending`. */
export interface MarkWrite extends MarkPath, ConsistencyOptions {
  readonly pending?: PendingWrite;
  /** See `ListWrite.expected`. */
  readonly expected?: Bookmark | Rating | 'present' | null | undefined;
}

export interface MarksLookup extends ConsistencyOptions {
  readonly user: string;
  readonly films: readonly string[];
}

export interface MarksPageRequest extends PageRequest {
  readonly user: string;
}

/** Reads and writes fail with the errors of `ListStore`; a failed write may carry the fields of `WriteFailure`. */
export interface FilmMarks<Mark, Value> {
  readonly set: ServiceCall<MarkWrite & { readonly value: Value }, ReplyMetadata & { readonly mark: Mark }>;
  /** Succeeds if there is no mark. */
  readonly remove: ServiceCall<MarkWrite, ReplyMetadata>;
  readonly lookup: ServiceCall<MarksLookup, LookupReply<Mark>>;
  /** Bookmarks are ordered by when they were last set, and ratings by when each film was first rated. */
  readonly page: ServiceCall<MarksPageRequest, PageReply<Mark>>;
}

export interface Bookmark {
  readonly film: string;
  /** From 0 to 86,400. */
  readonly secondsWatched: number;
  readonly at: string;
}

export interface Rating {
  readonly film: string;
  /** 1 to 5. */
  readonly stars: number;
  /** When it was set: ISO 8601, UTC, with milliseconds. */
  readonly at: string;
}

/** Stores how far a user has watched each film, in seconds from 0 to 86,400. */
export type BookmarksService = FilmMarks<Bookmark, number>;
/** Stores a user's rating of each film, from 1 to 5 stars. */
export type RatingsService = FilmMarks<Rating, number>;
