/** The parts of the service layer that all requests share: the protected clients, the catalog, and their fallbacks. */
import type { SessionMemory } from '@app/list-store';
import { catalogOf, CatalogReader, serviceDeclarations, type Services } from '@app/films/services';
import type { RegistryStatistics, ServicePolicy, ServiceStatistics } from '@app/services';
import { ProtectedServices, type ProtectionPorts } from '@app/nest/services/protected-services';
import { CatalogFilms } from './catalog-films.js';
import { KnownRows } from './known-rows.js';

export type BuiltInPolicies = Readonly<Record<keyof Services, ServicePolicy>>;

export interface ServiceLayerPorts extends ProtectionPorts {
  /** The implementations of the built-in services, each an object or a `Transport`. */
  readonly services: Readonly<Record<keyof Services, object>>;
  /** @internal Whether `services.rows` derives the rows from the layer's catalog. Default: false. */
  readonly hasBuiltInRows?: boolean;
  /** @internal Default: those of the declarations. */
  readonly policies?: BuiltInPolicies | undefined;
  readonly sessionMemory?: SessionMemory;
}

export class ServiceLayer extends ProtectedServices {
  /** The films in memory, and the search index. */
  readonly catalog: CatalogReader;
  /** @internal */
  readonly films: CatalogFilms;
  /** @internal */
  readonly knownRows: KnownRows;

  constructor(override readonly ports: ServiceLayerPorts) {
    super(ports);
    const { clock, services, policies, hasBuiltInRows } = ports;
    for (const declaration of Object.values(serviceDeclarations)) {
      const name = declaration.name as keyof Services;
      const policy = policies?.[name] ?? declaration.policy;
      this.registry.register({ ...declaration, policy, needsScope: name === 'rows' && hasBuiltInRows }, services[name]);
    }
    const films = this.registry.unprotected(serviceDeclarations.films);
    this.catalog = new CatalogReader(catalogOf(films, clock, ports.sessionMemory), clock);
    this.films = new CatalogFilms(this, this.catalog);
    this.knownRows = new KnownRows(this, hasBuiltInRows ? this.catalog.source : null);
  }

  override statistics(): RegistryStatistics & { readonly filmLookups: ServiceStatistics['batches'][string] } {
    const statistics = this.registry.statistics();
    const films = statistics.services.find(({ service }) => service === 'films')!;
    return { ...statistics, filmLookups: films.batches['lookup']! };
  }
}
