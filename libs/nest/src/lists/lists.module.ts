import {
  type DynamicModule,
  Inject,
  Module,
  type ModuleMetadata,
  type NestModule,
  type Provider,
  type Type,
} from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { assert } from '@app/contracts';
import {
  clientOf,
  DATES_WRITES,
  isListDeclaration,
  type ListDeclaration,
  type ServiceDeclaration,
  storedList,
} from '@app/services';
import type { Clock } from '@app/time';
import { AccessControl, isOpen } from '../access/access-control.js';
import { forKnownCallers, SERVES_SHARED_LIST, type SharedListPolicy } from '../access/shared-lists.js';
import { ProtectedServices } from '../services/protected-services.js';
import { ServicesModule } from '../services/services.module.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK } from '../tokens.js';
import { declaredRoutes } from './declared-routes.js';
import { hookedList } from './hooked-list.js';
import { listController } from './list.controller.js';
import { identityOf } from './list-identity.js';
import { servedLimits } from './list-limits.js';
import { requireOwnWriteRoutes } from './route-collisions.js';
import { TableActivation } from './table-activation.js';
import { followerProviders, type FollowerOptions } from './list-follower.js';
import type { WriteHook } from './write-hook.js';
import { writeRefusals } from './write-refusals.js';

/** A class that extends `clientOf(list)`. */
type ListClass = Type & { readonly declaration: ListDeclaration };

/** A list for `ListsModule.forFeature`, with its access policy and whether it has REST routes. */
export interface ListFeature {
  /** The list's client class. You can pass the declaration instead if no class injects the client. */
  readonly service: ListClass | ListDeclaration;
  /** Whether to serve the list at `/v1/users/:userId/NAME`. With `'read'`, those routes reject every write with 405. Default: true. */
  readonly routes?: boolean | 'read';
  /** Required for a shared list: the singleton provider that decides who may use the list. */
  readonly policy?: Type<SharedListPolicy>;
  /** The provider that checks, changes or rejects each write that comes through the list's routes. */
  readonly hook?: Type<WriteHook<any>>;
  /** The modules that export the policy and the hook. Without them, both are created here, and can inject only global providers. */
  readonly imports?: ModuleMetadata['imports'];
}

/** `calls` is the token of the service behind the hook. */
type Feature = ListFeature & { readonly service: ListClass; readonly calls?: symbol };

const CONTROLLERS = Symbol('the controllers of lists');

/** Holds the controllers of one `forFeature` call. */
@Module({})
class ListRoutesModule implements NestModule {
  constructor(
    @Inject(CONTROLLERS) private readonly lists: readonly Type[],
    private readonly modules: ModulesContainer,
  ) {}

  /** Nest calls this once it knows every controller's path, and before Fastify would reject a duplicate without a remedy. */
  configure(): void {
    requireOwnWriteRoutes(this.lists, this.modules);
  }
}

/** Holds the policy of one shared list. */
@Module({})
class ListPolicyModule {}

/** Holds the hook of one list. */
@Module({})
class ListHookModule {}

/** Holds one follower. */
@Module({})
class ListFollowerModule {}

function policyModule({ service, policy, imports }: Feature): DynamicModule[] {
  if (policy === undefined) return [];
  const name = service.declaration.list.storedAs ?? service.declaration.name;
  const registration: Provider = {
    provide: Symbol(`the policy of ${name}`),
    inject: [ProtectedServices, policy, AccessControl],
    useFactory({ sharedLists }: ProtectedServices, instance: SharedListPolicy, access: AccessControl) {
      const earlier = sharedLists.policyClasses.get(name) ?? policy;
      assert(earlier === policy, `the lists that are stored as ${name} must have the same policy`);
      sharedLists.policyClasses.set(name, policy);
      sharedLists.policies.set(name, isOpen(access) ? { mayAccess: () => true } : forKnownCallers(instance));
    },
  };
  const singletonCheck: Provider = {
    provide: Symbol(`the scope of the policy of ${name}`),
    inject: [ProtectedServices],
    useFactory: ({ sharedLists }: ProtectedServices) => ({
      onModuleInit: () => assert(sharedLists.policies.has(name), `the policy of the list ${name} must not be request-scoped`),
    }),
  };
  const own = imports === undefined ? [policy] : [];
  return [{ module: ListPolicyModule, imports: imports ?? [], providers: [...own, registration, singletonCheck] }];
}

function hookModule({ service, hook, calls, imports }: Feature): DynamicModule[] {
  if (hook === undefined) return [];
  const own = imports === undefined ? [hook] : [];
  return [
    { module: ListHookModule, imports: imports ?? [], providers: [...own, hookedList(calls!, service, hook)], exports: [calls!] },
  ];
}

function controllersOf({ service, policy, routes, calls }: Feature): Type[] {
  const all = { ...declaredRoutes(service), calls };
  const { page, get, watch } = all.operations;
  const controllers =
    routes === 'read'
      ? [listController({ ...all, operations: { page, get, watch } }), writeRefusals(service.declaration.name, all.title)]
      : [listController(all)];
  if (policy !== undefined) for (const controller of controllers) Reflect.defineMetadata(SERVES_SHARED_LIST, true, controller);
  return controllers;
}

/** All `forFeature` calls share this module, so the tables are activated once. */
@Module({ providers: [TableActivation], exports: [TableActivation] })
class ListTablesModule {}

/** Stores the lists that you declare with `defineList`, and provides their clients and REST routes. */
@Module({})
export class ListsModule {
  /**
   * Registers lists. Their clients can be injected in every module, so register each list once. Startup fails if a list has the
   * name of another list or service.
   */
  static forFeature(...lists: readonly (ListFeature['service'] | ListFeature)[]): DynamicModule {
    const features = lists.map(featureOf);
    const services = features.map(({ service }) =>
      ServicesModule.forFeature({
        service,
        inject: [StoreConnection, CLOCK, ProtectedServices],
        useFactory: (connection: StoreConnection, clock: Clock, { registry, ports }: ProtectedServices) => {
          const { name } = service.declaration;
          const onUnreadable = (): void => {
            if (registry.countUnreadable(name) === 1)
              ports.log.warn({ list: name }, 'a stored value does not fit the schema of its list, and is read as null');
          };
          const limits = servedLimits(connection, clock, service.declaration) ?? undefined;
          const stored = storedList(service.declaration, connection.store, clock, onUnreadable, limits) as object;
          const list = identityOf(connection, service.declaration).guard(stored);
          return Object.assign(connection.hostList?.(service.declaration, list) ?? list, { [DATES_WRITES]: true });
        },
      }),
    );
    const controllers = features.filter(({ routes }) => routes).flatMap(controllersOf);
    const routes =
      controllers.length === 0
        ? []
        : [
            {
              module: ListRoutesModule,
              imports: features.flatMap(hookModule),
              controllers,
              providers: [{ provide: CONTROLLERS, useValue: controllers }],
            },
          ];
    // Activating the tables prevents a rollback of the store nodes, so do it only if a list is registered.
    const tables = lists.length === 0 ? [] : [ListTablesModule];
    const registration: Provider = {
      provide: Symbol('the registration of lists'),
      inject: [TableActivation],
      useFactory: (activation: TableActivation) => activation.include(features.map(({ service }) => service.declaration)),
    };
    const providers = lists.length === 0 ? [] : [registration];
    return { module: ListsModule, imports: [...services, ...features.flatMap(policyModule), ...routes, ...tables], providers };
  }

  /**
   * Runs a follower of a list while the application runs. The application's processes share its work, and need only the right to
   * read the list. Startup fails if the name is malformed or already used for the list, or if the follower is request-scoped.
   * @param list a declared or built-in list, as its client class or its declaration
   */
  static follow(
    list: ServiceDeclaration<unknown> | { readonly declaration: ServiceDeclaration<unknown> },
    options: FollowerOptions,
  ): DynamicModule {
    const providers = followerProviders('declaration' in list ? list.declaration : list, options);
    return {
      module: ListFollowerModule,
      imports: options.imports ?? [],
      providers,
      exports: options.imports ? [] : [options.follower],
    };
  }
}

function featureOf(list: ListFeature['service'] | ListFeature): Feature {
  const feature: ListFeature = 'service' in list ? list : { service: list };
  const { service: given, routes = true, policy, hook } = feature;
  const service = isListDeclaration(given) ? clientOf(given) : given;
  assert(isListDeclaration(service.declaration), `${service.name} is not a list; declare it with defineList`);
  const { name, list: options } = service.declaration;
  assert(typeof routes !== 'string' || routes === 'read', `routes of the list ${name} must be true, false or 'read'`);
  if (options.shared === true)
    assert(policy !== undefined, `the shared list ${name} needs a policy; use ListsModule.forFeature({ service, policy })`);
  else assert(policy === undefined, `the list ${name} has a policy, so declare it with shared: true`);
  if (hook === undefined) return { ...feature, service, routes };
  assert(routes === true, `the list ${name} has a hook, so it needs routes that accept writes`);
  assert(typeof hook === 'function', `the hook of the list ${name} must be a class with the method beforeWrite`);
  return { ...feature, service, routes, calls: Symbol(`the hooked list ${name}`) };
}
