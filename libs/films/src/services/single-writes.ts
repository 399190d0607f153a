/**
 * Performs a batch or a clear as a series of single writes, for an implementation of FavoritesService that lacks `writeAll` or
 * `clear`. After an interruption, the pending state records the finished steps and the write whose outcome is unknown. A retry
 * continues from there.
 */
import { catchError, concatMap, defer, from, map, type Observable, of, tap, toArray } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import {
  batchItems,
  chunksOf,
  pendingBatch,
  type PendingWrite,
  resumedState,
  UncertainBatch,
  type WriteAllRequest,
  type WriteFailure,
} from '@app/list-store';
import type {
  ClearedFavorites,
  Favorite,
  FavoriteResult,
  FavoritesBatch,
  FavoritesBatchReply,
  FavoritesClear,
  FavoritesService,
} from './favorites-service.js';
import { LOOKUP_MAX, readInPages, type ReplyMetadata } from '@app/services';
import { favoritesRow } from './stored-favorites.js';

interface Progress {
  /** For a clear, the films to remove. */
  readonly films: readonly string[];
  /** The number of finished steps. */
  done: number;
  /** For a batch, the result of each step. A lookup predicts it, and the write corrects it. */
  readonly results: FavoriteResult[];
  pending?: PendingWrite | undefined;
}

type Step = (common: { user: string; pending: PendingWrite | undefined; seen?: Uint8Array }) => Observable<ReplyMetadata>;

/** No engine's state starts with this text. */
const MARK = 'single writes:';
const NO_VALUE = new Uint8Array(0);

export function writeAllSingly(
  service: FavoritesService,
  request: FavoritesBatch,
  context: CallContext,
): Observable<FavoritesBatchReply> {
  return defer(() => {
    const { user, add = [], remove = [], device, level, fallback, seen, pending, ageMs } = request;
    const key = { ...favoritesRow(user), add: add.map((item) => ({ item, value: NO_VALUE })), remove, pending };
    const films = batchItems(key);
    const resumed = progressOf(key);
    const begun$ = from(chunksOf(films, LOOKUP_MAX)).pipe(
      concatMap((some) => service.lookup({ user, level, fallback, seen, films: some }, context)),
      concatMap(({ found }) => found),
      map((favorite, at) => predicted(films[at]!, at < add.length, favorite)),
      toArray(),
      map((results): Progress => ({ films: [], done: 0, results })),
    );
    return (resumed === undefined ? begun$ : of(resumed)).pipe(
      concatMap((progress) => {
        const { results } = progress;
        const adds = add.map(
          (film, at): Step =>
            (common) =>
              service.add({ ...common, level, fallback, film, device, ...(ageMs && { ageMs }) }, context).pipe(
                tap(({ favorite }) => {
                  results[at] = { film, result: results[at]!.result === 'present' ? 'present' : 'added', favorite };
                }),
                catchError((error: unknown) => {
                  if (!(error instanceof TriptychError) || error.code !== 'LIST_FULL') throw error;
                  results[at] = { film, result: 'rejected', error: { code: error.code, detail: error.message } };
                  return service.lookup({ user, seen: common.seen, films: [film] }, context);
                }),
              ),
        );
        return run([...removals(service, remove, request, context), ...adds], progress, request, key).pipe(
          map((reply) => ({ ...reply, results })),
        );
      }),
    );
  });
}

export function clearSingly(
  service: FavoritesService,
  request: FavoritesClear,
  context: CallContext,
): Observable<ClearedFavorites> {
  return defer(() => {
    const { user, seen, pending } = request;
    const key = { ...favoritesRow(user), pending };
    const resumed = progressOf(key);
    const begun$ = defer(() => readInPages(Infinity, (page) => service.page({ user, seen, ...page }, context))).pipe(
      map((favorites): Progress => ({ films: favorites.map(({ film }) => film), done: 0, results: [] })),
    );
    return (resumed === undefined ? begun$ : of(resumed)).pipe(
      concatMap((progress) => {
        const { films } = progress;
        const steps: Step[] =
          films.length === 0
            ? [() => service.page({ user, seen, limit: 1 }, context)]
            : removals(service, films, request, context);
        return run(steps, progress, request, key).pipe(map((reply) => ({ ...reply, removed: films.length })));
      }),
    );
  });
}

function predicted(film: string, isAdd: boolean, favorite: Favorite | null): FavoriteResult {
  return favorite === null ? { film, result: 'absent' } : { film, result: isAdd ? 'present' : 'removed', favorite };
}

const removals = (
  service: FavoritesService,
  films: readonly string[],
  { level, fallback }: FavoritesClear,
  context: CallContext,
): Step[] => films.map((film) => (common) => service.remove({ ...common, level, fallback, film }, context));

function run(steps: readonly Step[], progress: Progress, { user, seen }: FavoritesClear, key: WriteAllRequest) {
  let last: ReplyMetadata;
  const writes = steps.slice(progress.done).map((step) =>
    defer(() => step({ user, seen, pending: progress.pending })).pipe(
      tap((reply) => {
        last = { achieved: reply.achieved, seen: reply.seen };
        // An implementation without sessions returns an empty `seen`.
        if (reply.seen.length > 0) seen = reply.seen;
        progress.done++;
        progress.pending = undefined;
      }),
    ),
  );
  return from(writes).pipe(
    concatMap((write$) => write$),
    toArray(),
    map(() => last),
    catchError((error: unknown) => {
      if (!(error instanceof TriptychError) || error.code === 'RETRY_TOKEN_INVALID') throw error;
      const failure: WriteFailure = error;
      if (error.applied === 'no' && progress.done === 0 && key.pending === undefined) throw error;
      const state = Buffer.from(MARK + JSON.stringify({ ...progress, pending: failure.pending ?? progress.pending }, withBytes));
      const code = error.code === 'DEADLINE_EXCEEDED' ? error.code : 'STORE_WRITE_UNCERTAIN';
      throw new UncertainBatch(code, error.message, error.details, pendingBatch(key, state), failure.seen ?? seen, {
        cause: error,
      });
    }),
  );
}

/** @throws TriptychError RETRY_TOKEN_INVALID */
function progressOf(key: WriteAllRequest): Progress | undefined {
  const state = resumedState(key);
  if (state === undefined) return undefined;
  const text = Buffer.from(state).toString();
  if (!text.startsWith(MARK)) throw new TriptychError('RETRY_TOKEN_INVALID', 'the batch was started by another implementation');
  return JSON.parse(text.slice(MARK.length), (_, value) =>
    typeof value?.base64 === 'string' ? Buffer.from(value.base64, 'base64') : value,
  );
}

/** Reads the property itself, because JSON.stringify has already applied a Buffer's `toJSON` to the value. */
function withBytes(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const own = this[name];
  return own instanceof Uint8Array ? { base64: Buffer.from(own).toString('base64') } : value;
}
