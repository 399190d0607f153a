/** Provides the protected clients of the built-in services. */
import { Global, Module, type Provider } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { CatalogReader, type GenreOf, serviceDeclarations, type Services } from '@app/films/services';
import type { ServiceDeclaration } from '@app/services';
import type { Clock } from '@app/time';
import { StoreConnection } from '@app/nest/store/store-connection';
import { CLOCK, FEATURE_ADMIN_ROUTES, ProcessName } from '@app/nest/tokens';
import { ProtectedServices } from '@app/nest/services/protected-services';
import { implementationOf, ServicesModule } from '@app/nest/services/services.module';
import { CatalogFilms } from './catalog-films.js';
import { catalogRoutes } from '../films/catalog-routes.js';
import { BUILT_IN_SERVICES } from './built-in-services.js';
import { StoredLists } from './stored-lists.js';
import { KnownRows } from './known-rows.js';
import { type BuiltInPolicies, ServiceLayer } from './service-layer.js';
import { storedServices } from './stored-services.js';

/** An optional `GenreOf` that replaces the catalog as the source of a new favorite's genre. */
export const GENRE_OF = Symbol.for('triptych.genre-of');
/** Optional `BuiltInPolicies` that replace those of the declarations. */
export const BUILT_IN_POLICIES = Symbol.for('triptych.built-in-policies');
const STORED_SERVICES = Symbol('stored services');

const layerProvider: Provider = {
  provide: ServiceLayer,
  inject: [
    ProtectedServices,
    StoreConnection,
    STORED_SERVICES,
    { token: BUILT_IN_POLICIES, optional: true },
    ...BUILT_IN_SERVICES.map(implementationOf),
  ],
  useFactory(
    protection: ProtectedServices,
    { sessionMemory }: StoreConnection,
    stored: Services,
    policies: BuiltInPolicies | undefined,
    ...[films, favorites, bookmarks, ratings, rows]: [object, object, object, object, object]
  ): ServiceLayer {
    const services = { films, favorites, bookmarks, ratings, rows };
    return new ServiceLayer(protection, { services, policies, sessionMemory, hasBuiltInRows: rows === stored.rows });
  },
};

const builtInProviders: Provider[] = BUILT_IN_SERVICES.flatMap((service) => [
  {
    provide: implementationOf(service),
    inject: [STORED_SERVICES, StoreConnection],
    useFactory: (stored: Services, { replacements }: StoreConnection) =>
      ({ ...stored, ...replacements })[service.declaration.name as keyof Services],
  },
  {
    provide: service,
    inject: [ServiceLayer],
    useFactory: ({ registry }: ServiceLayer) =>
      new service(registry.client<ServiceDeclaration<unknown>>(service.declaration) as never),
  },
]);

const storedListsProvider: Provider = {
  provide: StoredLists,
  inject: [StoreConnection, ServiceLayer, STORED_SERVICES],
  useFactory(connection: StoreConnection, { registry }: ServiceLayer, stored: Services): StoredLists {
    // A list is recognized by its method, so that a client that an application has overridden is not.
    const tables = new Map<unknown, string>();
    for (const name of ['favorites', 'bookmarks', 'ratings'] as const) {
      const declaration = serviceDeclarations[name];
      if (registry.unprotected<unknown>(declaration) === stored[name]) tables.set(registry.client(declaration).lookup, name);
    }
    return new StoredLists(({ lookup }) => (connection.usesCassandra ? undefined : tables.get(lookup)));
  },
};

@Global()
@Module({
  imports: [ServicesModule],
  providers: [
    {
      provide: STORED_SERVICES,
      inject: [StoreConnection, ProcessName, CLOCK, ModuleRef, { token: GENRE_OF, optional: true }],
      useFactory: ({ store }: StoreConnection, { zone }: ProcessName, clock: Clock, module: ModuleRef, genreOf?: GenreOf) => {
        // The layer is built on these implementations, so it cannot be injected.
        let layer: ServiceLayer | undefined;
        return storedServices(store, zone, clock, genreOf, () => (layer ??= module.get<ServiceLayer>(ServiceLayer)));
      },
    },
    layerProvider,
    {
      provide: FEATURE_ADMIN_ROUTES,
      inject: [StoreConnection, CLOCK, CatalogReader],
      useFactory:
        ({ store }: StoreConnection, clock: Clock, { source }: CatalogReader) =>
        () =>
          catalogRoutes({ store, clock, followed: source }),
    },
    { provide: CatalogReader, inject: [ServiceLayer], useFactory: ({ catalog }: ServiceLayer) => catalog },
    { provide: CatalogFilms, inject: [ServiceLayer], useFactory: ({ films }: ServiceLayer) => films },
    { provide: KnownRows, inject: [ServiceLayer], useFactory: ({ knownRows }: ServiceLayer) => knownRows },
    storedListsProvider,
    ...builtInProviders,
  ],
  exports: [FEATURE_ADMIN_ROUTES, ServiceLayer, CatalogReader, CatalogFilms, KnownRows, StoredLists, ...BUILT_IN_SERVICES],
})
export class FilmServicesModule {}
