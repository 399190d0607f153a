/** Registers the five film services with their circuit breakers, and holds what all requests share: the catalog and the fallbacks. */
import { CatalogReader, catalogOf, serviceDeclarations, type Services } from '@app/films/services';
import type { SessionMemory } from '@app/list-store';
import type { ProtectedServices, ProtectionPorts } from '@app/nest/services/protected-services';
import type { ServicePolicy, ServiceRegistry } from '@app/services';
import { CatalogFilms } from './catalog-films.js';
import { KnownRows } from './known-rows.js';

export type BuiltInPolicies = Readonly<Record<keyof Services, ServicePolicy>>;

export interface ServiceLayerOptions {
  /** The implementations of the built-in services, each an object or a `Transport`. */
  readonly services: Readonly<Record<keyof Services, object>>;
  /** @internal Whether `services.rows` derives the rows from the layer's catalog. Default: false. */
  readonly hasBuiltInRows?: boolean;
  /** @internal Default: those of the declarations. */
  readonly policies?: BuiltInPolicies | undefined;
  readonly sessionMemory?: SessionMemory;
}

export class ServiceLayer {
  readonly registry: ServiceRegistry;
  readonly ports: ProtectionPorts;
  /** The films in memory, and the search index. */
  readonly catalog: CatalogReader;
  /** @internal */
  readonly films: CatalogFilms;
  /** @internal */
  readonly knownRows: KnownRows;

  constructor(
    readonly protection: ProtectedServices,
    options: ServiceLayerOptions,
  ) {
    // A pattern in the parameter would put the internal names into the package's declarations.
    const { services, policies, hasBuiltInRows, sessionMemory } = options;
    this.registry = protection.registry;
    this.ports = protection.ports;
    for (const declaration of Object.values(serviceDeclarations)) {
      const name = declaration.name as keyof Services;
      const policy = policies?.[name] ?? declaration.policy;
      this.registry.register({ ...declaration, policy, needsScope: name === 'rows' && hasBuiltInRows }, services[name]);
    }
    const { clock } = this.ports;
    const films = this.registry.unprotected(serviceDeclarations.films);
    this.catalog = new CatalogReader(catalogOf(films, clock, sessionMemory), clock);
    this.films = new CatalogFilms(protection, this.catalog);
    this.knownRows = new KnownRows(protection, hasBuiltInRows ? this.catalog.source : null);
  }
}
