import { type DynamicModule, Module, type Provider, type Type } from '@nestjs/common';
import { assert } from '@app/contracts';
import { clientOf, isListDeclaration, type ListDeclaration, storedList } from '@app/services';
import type { Clock } from '@app/time';
import { Pages } from '../request/pages.js';
import { ServicesModule } from '../services/services.module.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK } from '../tokens.js';
import { CutoverCheck } from './cutover-check.js';
import { listController } from './list.controller.js';
import { TableActivation } from './table-activation.js';

/** A class that extends `clientOf(list)`. */
type ListClass = Type & { readonly declaration: ListDeclaration };

export interface ListFeature {
  /** The list's client class. You can pass the declaration instead if no class injects the client. */
  readonly service: ListClass | ListDeclaration;
  /** Whether to serve the list at `/v1/users/:userId/NAME`, which needs `GatewayModule`. Default: true. */
  readonly routes?: boolean;
}

/** Replaces Nest's error about the controller's dependencies with one that names the remedy. */
const requireGateway: Provider = {
  provide: Symbol('the gateway of list routes'),
  inject: [{ token: Pages, optional: true }],
  useFactory: (pages: Pages | undefined) =>
    assert(
      pages !== undefined,
      'list routes need GatewayModule; without it, use ListsModule.forFeature({ service, routes: false })',
    ),
};

/** Holds the controllers of one `forFeature` call. */
@Module({ providers: [requireGateway] })
class ListRoutesModule {}

/** All `forFeature` calls share this module, so the tables are activated once. */
@Module({ providers: [TableActivation, CutoverCheck], exports: [TableActivation] })
class ListTablesModule {}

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
        inject: [StoreConnection, CLOCK],
        useFactory: ({ store }: StoreConnection, clock: Clock) => storedList(service.declaration, store, clock) as object,
      }),
    );
    const controllers = features.filter(({ routes }) => routes).map(({ service }) => listController(service));
    const routes = controllers.length === 0 ? [] : [{ module: ListRoutesModule, controllers }];
    // Activating the tables prevents a rollback of the store nodes, so do it only if a list is registered.
    const tables = lists.length === 0 ? [] : [ListTablesModule];
    const registration: Provider = {
      provide: Symbol('the registration of lists'),
      inject: [TableActivation],
      useFactory: (activation: TableActivation) => activation.include(features.map(({ service }) => service.declaration)),
    };
    const providers = lists.length === 0 ? [] : [registration];
    return { module: ListsModule, imports: [...services, ...routes, ...tables], providers };
  }
}

function featureOf(list: ListFeature['service'] | ListFeature): { readonly service: ListClass; readonly routes: boolean } {
  const { service: given, routes = true } = 'service' in list ? list : { service: list };
  const service = isListDeclaration(given) ? clientOf(given) : given;
  assert(isListDeclaration(service.declaration), `${service.name} is not a list; declare it with defineList`);
  return { service, routes };
}
