/** Provides the protected clients of the built-in services. */
import { Global, Module, type Provider } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import type { CircuitStatistics } from '@app/circuit';
import type { AccessPolicy, Tracing } from '@app/contracts';
import { type GenreOf, type ServiceDeclaration, ServiceRegistry } from '@app/services';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { StoreConnection } from '@app/nest/store/store-connection';
import {
  ACCESS_POLICY,
  CIRCUIT_MACHINE,
  CLOCK,
  FEATURE_ADMIN_ROUTES,
  type Log,
  LOG,
  ProcessName,
  RANDOM,
  TRACING,
} from '@app/nest/tokens';
import { ProtectedServices } from '@app/nest/services/protected-services';
import { implementationOf, ServicesModule } from '@app/nest/services/services.module';
import { catalogRoutes } from '../catalog/catalog-routes.js';
import { CatalogReader } from '../catalog/catalog-reader.js';
import { BUILT_IN_SERVICES } from './built-in-services.js';
import { ServiceLayer } from './service-layer.js';
import { storedServices } from './stored-services.js';

/** An optional `GenreOf` that replaces the catalog as the source of a new favorite's genre. */
export const GENRE_OF = Symbol.for('triptych.genre-of');
const DEFAULT_IMPLEMENTATIONS = Symbol('default implementations');

const layerProvider: Provider = {
  provide: ServiceLayer,
  inject: [
    ProcessName,
    StoreConnection,
    LiveSettings,
    CLOCK,
    RANDOM,
    LOG,
    TRACING,
    ACCESS_POLICY,
    CIRCUIT_MACHINE,
    ...BUILT_IN_SERVICES.map(implementationOf),
  ],
  useFactory(
    { name, zone }: ProcessName,
    { wire, sessionMemory, cache }: StoreConnection,
    settings: LiveSettings,
    clock: Clock,
    random: Random,
    log: Log,
    tracing: Tracing | null,
    accessPolicy: AccessPolicy,
    circuitMachine: CircuitStatistics['machine'],
    ...[films, favorites, bookmarks, ratings, rows]: [object, object, object, object, object]
  ): ServiceLayer {
    const process = { name, zone, wire, settings, clock, random, log, tracing, accessPolicy, circuitMachine };
    const services = { films, favorites, bookmarks, ratings, rows };
    return new ServiceLayer({ ...process, services, sessionMemory, cache });
  },
};

const builtInProviders: Provider[] = BUILT_IN_SERVICES.flatMap((service) => [
  {
    provide: implementationOf(service),
    inject: [DEFAULT_IMPLEMENTATIONS],
    useFactory: (defaults: Readonly<Record<string, object>>) => defaults[service.declaration.name],
  },
  {
    provide: service,
    inject: [ServiceRegistry],
    useFactory: (registry: ServiceRegistry) =>
      new service(registry.client<ServiceDeclaration<unknown>>(service.declaration) as never),
  },
]);

@Global()
@Module({
  imports: [ServicesModule],
  providers: [
    {
      provide: DEFAULT_IMPLEMENTATIONS,
      inject: [StoreConnection, ProcessName, CLOCK, ModuleRef, { token: GENRE_OF, optional: true }],
      useFactory: (
        { store, replacements }: StoreConnection,
        { zone }: ProcessName,
        clock: Clock,
        module: ModuleRef,
        genreOf?: GenreOf,
      ) => {
        // The reader follows the films service, which may be one of these implementations, so it cannot be injected.
        let reader: CatalogReader | undefined;
        return {
          ...storedServices(store, zone, clock, genreOf, () => (reader ??= module.get<CatalogReader>(CatalogReader))),
          ...replacements,
        };
      },
    },
    layerProvider,
    { provide: ProtectedServices, useExisting: ServiceLayer },
    {
      provide: FEATURE_ADMIN_ROUTES,
      inject: [StoreConnection, CLOCK, CatalogReader],
      useFactory:
        ({ store }: StoreConnection, clock: Clock, { source }: CatalogReader) =>
        () =>
          catalogRoutes({ store, clock, followed: source }),
    },
    { provide: ServiceRegistry, inject: [ServiceLayer], useFactory: ({ registry }: ServiceLayer) => registry },
    { provide: CatalogReader, inject: [ServiceLayer], useFactory: ({ catalog }: ServiceLayer) => catalog },
    ...builtInProviders,
  ],
  exports: [FEATURE_ADMIN_ROUTES, ProtectedServices, ServiceRegistry, ServiceLayer, CatalogReader, ...BUILT_IN_SERVICES],
})
export class FilmServicesModule {}
