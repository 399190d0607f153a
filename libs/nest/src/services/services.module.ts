/** Provides the protected clients of the services that other modules add with `forFeature`. */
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
import type { CircuitStatistics } from '@app/circuit';
import { type AccessPolicy, assert, type Tracing } from '@app/contracts';
import { type Implementation, type ServiceDeclaration, ServiceRegistry, type Transport } from '@app/services';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from '../tokens.js';
import { ProtectedServices } from './protected-services.js';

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

const protectedServices: Provider = {
  provide: ProtectedServices,
  inject: [ProcessName, StoreConnection, LiveSettings, CLOCK, RANDOM, LOG, TRACING, ACCESS_POLICY, CIRCUIT_MACHINE],
  useFactory: (
    { name, zone }: ProcessName,
    { wire, cache }: StoreConnection,
    settings: LiveSettings,
    clock: Clock,
    random: Random,
    log: Log,
    tracing: Tracing | null,
    accessPolicy: AccessPolicy,
    circuitMachine: CircuitStatistics['machine'],
  ) => new ProtectedServices({ name, zone, wire, cache, settings, clock, random, log, tracing, accessPolicy, circuitMachine }),
};

@Global()
@Module({
  providers: [
    protectedServices,
    { provide: ServiceRegistry, inject: [ProtectedServices], useFactory: ({ registry }: ProtectedServices) => registry },
  ],
  exports: [ProtectedServices, ServiceRegistry],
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
