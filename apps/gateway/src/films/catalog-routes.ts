/** Admin calls for single films of the catalog. Any gateway accepts them. */
import { lastValueFrom } from 'rxjs';
import { z } from 'zod';
import { ADMIN_API, adminRoute, type AdminRoute, type EditedFilm } from '@app/admin-api';
import { type CallContext, ID_PATTERN, serviceContext, TriptychError } from '@app/contracts';
import { type CatalogEdit, checkFilm, editCatalog, type FollowedCatalog, StoredCatalog } from '@app/films';
import type { ListStore } from '@app/list-store';
import { storedFilms } from '@app/films/services';
import type { Clock } from '@app/time';

const CALL_TIMEOUT_MS = 5_000;

export interface CatalogRoutePorts {
  readonly store: ListStore;
  readonly clock: Clock;
  /** The gateway's in-memory catalog. If it is a copy of the store's catalog, an edit need not read all films. */
  readonly followed: FollowedCatalog;
}

export function catalogRoutes(ports: CatalogRoutePorts): AdminRoute[] {
  const context = (): CallContext => serviceContext('admin', ports.clock.monotonicMs() + CALL_TIMEOUT_MS, 'write');
  let copy: StoredCatalog | undefined;
  const edit = (wanted: CatalogEdit) => {
    const { store, clock, followed } = ports;
    copy ??= followed instanceof StoredCatalog ? followed : new StoredCatalog(store, { clock });
    return lastValueFrom(editCatalog(store, wanted, context, copy));
  };
  return [
    adminRoute(ADMIN_API.film, {
      description: 'Returns a film of the catalog, read at `quorum`, or 404.',
      async handle(_, parameters) {
        const filmId = idIn(parameters);
        const lookup$ = storedFilms(ports.store, ports.clock).lookup({ films: [filmId], level: 'QUORUM' }, context());
        const [film] = (await lastValueFrom(lookup$)).found;
        if (!film) throw new TriptychError('ITEM_NOT_FOUND', 'the catalog has no such film', { filmId });
        return film;
      },
    }),
    adminRoute(ADMIN_API.putFilm, {
      description:
        'Adds a [film](catalog-format.md#fields) to the catalog, or replaces the entire film. The body is the film, such as ' +
        '`{"title": "Heat", "year": 1995}`, in which only `title` is required. Returns `{"result": "added", "film": {...}}`, ' +
        'where the result can also be `changed` or `unchanged`.',
      body: z.record(z.string(), z.unknown()),
      async handle(body, parameters): Promise<EditedFilm> {
        const id = idIn(parameters);
        if ((body['id'] ?? id) !== id) throw new TriptychError('REQUEST_INVALID', 'id: must be the id in the path');
        const { film, problems } = checkFilm({ ...body, id });
        if (film === undefined)
          throw new TriptychError('REQUEST_INVALID', problems.map(({ field, message }) => `${field}: ${message}`).join('; '));
        const { added, changed } = await edit({ put: [film] });
        return { result: added.length > 0 ? 'added' : changed.length > 0 ? 'changed' : 'unchanged', film };
      },
    }),
    adminRoute(ADMIN_API.removeFilm, {
      description:
        'Removes a film from the catalog, but not from the lists of users. Returns `{"result": "removed"}`, or `absent` if ' +
        'the catalog did not have the film.',
      async handle(_, parameters) {
        const { removed } = await edit({ remove: [idIn(parameters)] });
        return { result: removed.length > 0 ? 'removed' : 'absent' } as const;
      },
    }),
  ];
}

function idIn({ filmId }: { readonly filmId: string }): string {
  if (ID_PATTERN.test(filmId)) return filmId;
  throw new TriptychError('REQUEST_INVALID', 'filmId: must have 1 to 128 characters from A-Z a-z 0-9 . _ ~ -');
}
