/**
 * The parts of the service layer that all requests share: circuits and bulkheads (dependencies.ts), batched film lookups, and the
 * last good results, which are served while a dependency is down. Film lookups can be batched across requests because films are
 * the same for all users. bound-services.ts binds the layer to a request.
 *
 * A call passes through these wrappers, outermost first: the fallback to the last good result, the request cache, the collapser
 * that batches lookups, and `protect`. See docs/extend/circuits.md.
 */
import { catchError, defer, mergeMap, type Observable } from 'rxjs';
import { type ErrorLog, refusalOf } from '@app/http';
import { type CircuitRegistry, Collapser, LastAnswers, protect } from '@app/circuit';
import { type AccessPolicy, type CallContext, InvariantViolation, type ZoneId } from '@app/contracts';
import type { Film } from '@app/films';
import type { SessionMemory } from '@app/list-store';
import type { Services } from '@app/services';
import type { Clock, Random } from '@app/time';
import { CatalogReader } from '../catalog/catalog-reader.js';
import type { FilmIndex } from '../catalog/film-index.js';
import type { RequestedLevels } from '../http/consistency-header.js';
import { type DependencyName, lookupCollapsing, ServiceProtections } from './dependencies.js';
import type { FilmRows } from './request-services.js';

export interface ServiceLayerPorts {
  readonly services: Services;
  readonly filmIndex?: FilmIndex;
  readonly sessionMemory?: SessionMemory;
  readonly zone: ZoneId;
  readonly accessPolicy: AccessPolicy;
  readonly clock: Clock;
  readonly random: Random;
  /** Logs bugs in services, which do not fail the page. */
  readonly log: ErrorLog;
}

const HOUR_MS = 3_600_000;

export class ServiceLayer {
  readonly protections: ServiceProtections;
  readonly films: Collapser<string, Film | null>;
  /** For searches and genres. */
  readonly catalog: CatalogReader;
  readonly lastFilms: LastAnswers<string, Film | null>;
  readonly lastFilmLists: LastAnswers<string, readonly Film[]>;
  readonly lastRows: LastAnswers<string, FilmRows>;
  readonly lastRowFilms: LastAnswers<string, readonly string[]>;

  constructor(
    readonly ports: ServiceLayerPorts,
    circuits: CircuitRegistry,
  ) {
    const { clock, random, services } = ports;
    this.catalog = new CatalogReader(services.films, clock, ports.sessionMemory, ports.filmIndex);
    this.protections = new ServiceProtections(circuits, clock, random);
    this.films = new Collapser<string, Film | null>(
      lookupCollapsing,
      clock,
      (films, context) =>
        this.protected$('films', () => services.films.lookup({ films, level: 'ONE' }, context), context).pipe(
          mergeMap(({ found }) => found.map((value, at) => ({ key: films[at]!, value }))),
        ),
      // All principals share a batch. Each request's access has already been checked.
      () => 'everybody',
    );
    this.lastFilms = new LastAnswers({ entriesMax: 10_000, ageMaxMs: HOUR_MS }, clock);
    this.lastFilmLists = new LastAnswers({ entriesMax: 100, ageMaxMs: HOUR_MS }, clock);
    this.lastRows = new LastAnswers({ entriesMax: 5_000, ageMaxMs: HOUR_MS }, clock);
    // A page shows six rows.
    this.lastRowFilms = new LastAnswers({ entriesMax: 6 * 5_000, ageMaxMs: HOUR_MS }, clock);
  }

  /**
   * Calls a dependency through its circuit. The call must be idempotent, because it may be retried. A bug in the service becomes
   * INTERNAL, and is logged with the call's trace id.
   * @param levels see `protectionOf`
   */
  protected$<T>(name: DependencyName, call: () => Observable<T>, context: CallContext, levels?: RequestedLevels): Observable<T> {
    return protect(defer(call), this.protections.protectionOf(name, levels), {
      idempotent: true,
      deadlineMs: context.deadlineMs,
    }).pipe(
      catchError((thrown: unknown) => {
        if (thrown instanceof InvariantViolation) throw thrown;
        const { error } = refusalOf(thrown);
        if (error.code === 'INTERNAL')
          this.ports.log.error({ traceId: context.traceId, err: thrown }, `a call to ${name} failed unexpectedly`);
        throw error;
      }),
    );
  }

  statistics() {
    return { ...this.protections.statistics(), filmLookups: this.films.statistics() };
  }
}
