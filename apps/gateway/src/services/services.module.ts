/** Provides the protected clients of the built-in services, and of the services that other modules add with `forFeature`. */
import {
  type DynamicModule,
  type FactoryProvider,
  Global,
  Inject,
  type InjectionToken,
  Module,
  type ModuleMetadata,
  type OnApplicationShutdown,
  type OnModuleInit,
  type Provider,
  type Type,
} from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import type { CircuitStatistics } from '@app/circuit';
import { type AccessPolicy, assert, type Tracing } from '@app/contracts';
import { type GenreOf, type Implementation, type ServiceDeclaration, ServiceRegistry, type Transport } from '@app/services';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { CatalogReader } from '../catalog/catalog-reader.js';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from '../tokens.js';
import { BUILT_IN_SERVICES } from './built-in-services.js';
import { ServiceLayer } from './service-layer.js';
import { storedServices } from './stored-services.js';

/** An optional `GenreOf` that replaces the catalog as the source of a new favorite's genre. */
export const GENRE_OF = Symbol.for('triptych.genre-of');
const DEFAULT_IMPLEMENTATIONS = Symbol('default implementations');

type Declaration = ServiceDeclaration<unknown>;
type Source<D> = NoInfer<Implementation<D>> | Transport;

/** A Nest provider whose value implements `service`. The value is an object in this process, or a `Transport`. */
export type ServiceProvider<D extends Declaration = Declaration> = {
  /** A class that extends `clientOf(declaration)`. */
  readonly service: { readonly declaration: D } & (new (client: never) => unknown);
  /** The modules that export the dependencies of the implementation. */
  readonly imports?: ModuleMetadata['imports'];
} & (
  | { readonly useClass: Type<Source<D>> }
  | { readonly useValue: Source<D> }
  | { readonly useFactory: (...injected: any[]) => Source<D> | Promise<Source<D>>; readonly inject?: FactoryProvider['inject'] }
  | { readonly useExisting: InjectionToken }
);

/** Returns the token of a service's implementation. A test that overrides this token keeps the circuit and the fallbacks. */
export function implementationOf({ declaration }: { readonly declaration: Declaration }): symbol {
  return Symbol.for(`triptych.implementation.${declaration.name}`);
}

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
    useFactory: (registry: ServiceRegistry) => new service(registry.client<Declaration>(service.declaration) as never),
  },
]);

/** Fails startup if an implementation is request-scoped, because a service has one client and one circuit per process. */
function singletonCheck({ declaration }: { readonly declaration: Declaration }): Provider {
  const problem = `the implementation of the service ${declaration.name} must not be request-scoped; use its context argument`;
  return {
    provide: Symbol(`the scope of ${declaration.name}`),
    inject: [ServiceRegistry],
    useFactory: (registry: ServiceRegistry): OnModuleInit => ({ onModuleInit: () => assert(registry.has(declaration), problem) }),
  };
}

/** Holds the providers of one `forFeature` call. */
@Module({})
class ServicesFeatureModule {}

@Global()
@Module({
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
    { provide: ServiceRegistry, inject: [ServiceLayer], useFactory: ({ registry }: ServiceLayer) => registry },
    { provide: CatalogReader, inject: [ServiceLayer], useFactory: ({ catalog }: ServiceLayer) => catalog },
    ...builtInProviders,
  ],
  exports: [ServiceRegistry, ServiceLayer, CatalogReader, ...BUILT_IN_SERVICES],
})
export class ServicesModule implements OnApplicationShutdown {
  constructor(@Inject(ServiceRegistry) private readonly registry: ServiceRegistry) {}

  /**
   * Registers services. Their clients can be injected in every module, so register each service once. Startup fails if two
   * services have the same name.
   */
  static forFeature<const Declarations extends readonly Declaration[]>(
    ...services: { readonly [At in keyof Declarations]: ServiceProvider<Declarations[At]> }
  ): DynamicModule {
    const names = services.map(({ service }) => service.declaration.name);
    const repeated = names.find((name, at) => names.indexOf(name) !== at);
    assert(repeated === undefined, `two services are named "${repeated}"; register each once, under its own name`);
    return {
      module: ServicesFeatureModule,
      global: true,
      imports: services.flatMap(({ imports = [] }) => imports),
      providers: services.flatMap(({ service, ...provider }): Provider[] => [
        { ...provider, provide: implementationOf(service) } as Provider,
        {
          provide: service,
          inject: [ServiceRegistry, implementationOf(service)],
          useFactory: (registry: ServiceRegistry, implementation: object) =>
            new service(registry.register(service.declaration, implementation) as never),
        },
        singletonCheck(service),
      ]),
      exports: services.map(({ service }) => service),
    };
  }

  /** Runs after the last response has been sent, because requests still need the services during a drain. */
  async onApplicationShutdown(): Promise<void> {
    await Promise.all(this.registry.close());
  }
}
