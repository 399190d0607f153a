/**
 * The parts of the service layer that all requests share: the protected clients, and the last good results of the catalog and the
 * rows, which are served while those services are down. bound-services.ts binds the layer to a request.
 */
import { LastAnswers } from '@app/circuit';
import type { Film } from '@app/films';
import type { SessionMemory } from '@app/list-store';
import { catalogOf, type RegistryStatistics, serviceDeclarations, type Services, type ServiceStatistics } from '@app/services';
import { ProtectedServices, type ProtectionPorts } from '@app/nest/services/protected-services';
import { CatalogReader } from '../catalog/catalog-reader.js';
import type { FilmRows } from './request-services.js';

export interface ServiceLayerPorts extends ProtectionPorts {
  /** The implementations of the built-in services, each an object or a `Transport`. */
  readonly services: Readonly<Record<keyof Services, object>>;
  readonly sessionMemory?: SessionMemory;
}

const HOUR_MS = 3_600_000;

export class ServiceLayer extends ProtectedServices {
  /** The films in memory, and the search index. */
  readonly catalog: CatalogReader;
  readonly lastFilms: LastAnswers<string, Film | null>;
  readonly lastFilmLists: LastAnswers<string, readonly Film[]>;
  readonly lastRows: LastAnswers<string, FilmRows>;
  readonly lastRowFilms: LastAnswers<string, readonly string[]>;

  constructor(override readonly ports: ServiceLayerPorts) {
    super(ports);
    const { clock, services } = ports;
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

  override statistics(): RegistryStatistics & { readonly filmLookups: ServiceStatistics['batches'][string] } {
    const statistics = this.registry.statistics();
    const films = statistics.services.find(({ service }) => service === 'films')!;
    return { ...statistics, filmLookups: films.batches['lookup']! };
  }
}
