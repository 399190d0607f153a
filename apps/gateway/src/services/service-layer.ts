/**
 * The parts of the service layer that all requests share: the protected clients, and the last good results of the catalog and the
 * rows, which are served while those services are down. bound-services.ts binds the layer to a request.
 */
import { circuitMakerFor, type CircuitStatistics, LastAnswers } from '@app/circuit';
import type { AccessPolicy, RowKey } from '@app/contracts';
import type { Film } from '@app/films';
import type { SessionMemory } from '@app/list-store';
import {
  catalogOf,
  type ClientEnvironment,
  isListDeclaration,
  type RegistryStatistics,
  type ScopedContext,
  serviceDeclarations,
  ServiceRegistry,
  type Services,
  type ServiceStatistics,
} from '@app/services';
import { requireAccess } from '../access/policy.js';
import { SharedLists } from '../access/shared-lists.js';
import { CatalogReader } from '../catalog/catalog-reader.js';
import type { Log } from '../tokens.js';
import type { FilmRows } from './request-services.js';

export interface ServiceLayerPorts extends Omit<ClientEnvironment, 'makeCircuit' | 'requireAccess' | 'accessCheckOf' | 'log'> {
  /** The implementations of the built-in services, each an object or a `Transport`. */
  readonly services: Readonly<Record<keyof Services, object>>;
  readonly circuitMachine: CircuitStatistics['machine'];
  readonly accessPolicy: AccessPolicy;
  readonly sessionMemory?: SessionMemory;
  readonly log: Log;
}

const HOUR_MS = 3_600_000;
const ALLOWED_ROWS = {};

export class ServiceLayer {
  readonly registry: ServiceRegistry;
  readonly sharedLists: SharedLists;
  /** The films in memory, and the search index. */
  readonly catalog: CatalogReader;
  readonly lastFilms: LastAnswers<string, Film | null>;
  readonly lastFilmLists: LastAnswers<string, readonly Film[]>;
  readonly lastRows: LastAnswers<string, FilmRows>;
  readonly lastRowFilms: LastAnswers<string, readonly string[]>;

  constructor(readonly ports: ServiceLayerPorts) {
    const { clock, services } = ports;
    this.sharedLists = new SharedLists(ports);
    this.registry = new ServiceRegistry({
      ...ports,
      makeCircuit: circuitMakerFor(clock, ports.circuitMachine),
      requireAccess: (action, row, context) => this.requireAccess(action, row, context),
      accessCheckOf: (declaration) =>
        isListDeclaration(declaration) && declaration.list.shared === true
          ? this.sharedLists.check.bind(this.sharedLists)
          : undefined,
    });
    for (const declaration of Object.values(serviceDeclarations))
      this.registry.register(declaration, services[declaration.name as keyof Services]);
    const films = this.registry.unprotected(serviceDeclarations.films);
    this.catalog = new CatalogReader(catalogOf(films, clock, ports.sessionMemory), clock);
    this.lastFilms = new LastAnswers({ entriesMax: 10_000, ageMaxMs: HOUR_MS }, clock);
    this.lastFilmLists = new LastAnswers({ entriesMax: 100, ageMaxMs: HOUR_MS }, clock);
    this.lastRows = new LastAnswers({ entriesMax: 5_000, ageMaxMs: HOUR_MS }, clock);
    // A page shows six rows.
    this.lastRowFilms = new LastAnswers({ entriesMax: 6 * 5_000, ageMaxMs: HOUR_MS }, clock);
  }

  /**
   * Consults the access policy, once per row in a request that makes several calls.
   * @throws ACCESS_DENIED
   */
  requireAccess(action: 'read' | 'write', row: RowKey, context: ScopedContext): void {
    const { scope, principal } = context;
    if (scope === undefined || scope.isDirect) return requireAccess(this.ports.accessPolicy, action, row, context);
    const allowed = scope.valueFor(ALLOWED_ROWS, () => new Set<string>());
    const key = `${action} ${row.table}/${row.row} ${principal.kind}/${principal.name}`;
    if (allowed.has(key)) return;
    requireAccess(this.ports.accessPolicy, action, row, context);
    allowed.add(key);
  }

  statistics(): RegistryStatistics & { readonly filmLookups: ServiceStatistics['batches'][string] } {
    const statistics = this.registry.statistics();
    const films = statistics.services.find(({ service }) => service === 'films')!;
    return { ...statistics, filmLookups: films.batches['lookup']! };
  }
}
