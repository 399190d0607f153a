/** Warms up the home page, whose 300 ms deadline is too short for empty caches, new connections and cold code. */
import { catchError, concat, concatMap, defer, EMPTY, from, ignoreElements, map, type Observable, of } from 'rxjs';
import { type CallContext, serviceContext } from '@app/contracts';
import { rowsDeclaration } from '@app/films/services';
import { type SessionMemory, SessionToken } from '@app/list-store';
import { untilTrue } from '@app/nest/process/warm-up';
import { RequestContext } from '@app/nest/request/request-context';
import { RequestScope } from '@app/nest/request/request-scope';
import { DEFAULT_SETTINGS } from '@app/settings';
import type { ServiceLayer } from '../services/service-layer.js';
import type { HomeController } from './home.controller.js';

const PAGE_TIMEOUT_MS = 300;
const LIST_TIMEOUT_MS = 2_000;
/** Requests the maximum number of rows. */
const PAGE = { rows: 12, columns: 25 };
/** The warm-up reads the lists of this user, and never writes them. */
const USER = 'warm-up';

/** Reads the films of each row, one row at a time, and then builds pages until one is complete. Never fails. */
export function warmUpHome(
  { registry, ports: { clock } }: ServiceLayer,
  home: HomeController,
  sessionMemory: SessionMemory,
): Observable<never> {
  const within = (timeoutMs: number): CallContext => serviceContext('warm-up', clock.monotonicMs() + timeoutMs, 'read');
  const rows = registry.unprotected(rowsDeclaration);
  const rows$ = defer(() => rows.rows({ user: USER, limit: PAGE.rows }, within(LIST_TIMEOUT_MS))).pipe(
    concatMap(({ rows: listed }) => from(listed)),
    concatMap(({ id }) =>
      rows.films({ user: USER, row: id, limit: PAGE.columns }, within(LIST_TIMEOUT_MS)).pipe(catchError(() => EMPTY)),
    ),
    ignoreElements(),
    catchError(() => EMPTY),
  );
  const pages$ = untilTrue(clock, () => {
    const scope = new RequestScope({ levels: {}, session: SessionToken.begin(sessionMemory), settings: DEFAULT_SETTINGS });
    const context = new RequestContext(within(PAGE_TIMEOUT_MS), scope, clock.monotonicMs());
    return home.getHome(context, { userId: USER }, PAGE).pipe(
      map(({ degraded }) => degraded.length === 0),
      catchError(() => of(false)),
    );
  });
  return concat(rows$, pages$);
}
