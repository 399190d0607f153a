/** The released root modules. Each adds the films to the platform's module of the same name, unless an application opts out. */
import { type ConfigurableModuleAsyncOptions, type DynamicModule, Module, type Type } from '@nestjs/common';
import { ConfigurationError } from '@app/environment';
import type { GatewayModuleOptions } from '@app/nest/configuration/gateway-options';
import { GatewayModule as PlatformGatewayModule } from '@app/nest/gateway.module';
import { PrivacyModule } from '@app/nest/privacy/privacy.module';
import { StoreConnection } from '@app/nest/store/store-connection';
import type { JoinedOptions, ReplicaOptions, TriptychModuleOptions } from '@app/nest/store/triptych-options';
import { TriptychModule as PlatformTriptychModule } from '@app/nest/triptych.module';
import { BookmarksModule } from './bookmarks/bookmarks.module.js';
import { FavoritesModule } from './favorites/favorites.module.js';
import { FilmWorkModule } from './film-work.module.js';
import { FilmsModule } from './films/films.module.js';
import { HomeModule } from './home/home.module.js';
import { RatingsModule } from './ratings/ratings.module.js';
import { FilmServicesModule } from './services/film-services.module.js';

/** Selects the built-in services and routes of `GatewayModule`. */
export interface GatewayFeatures {
  /**
   * Whether to provide the five film services, which the film modules and endpoints need. `TriptychModule` has this option too.
   * Default: true.
   */
  readonly films?: boolean;
  /**
   * The built-in feature modules to serve. Health checks are always served. Default: `FavoritesModule`, `FilmsModule`,
   * `BookmarksModule`, `RatingsModule`, `HomeModule` and `PrivacyModule`, which serves the export and erasure of declared lists too.
   * With `films: false`, the default is none.
   */
  readonly features?: readonly (Type | DynamicModule)[];
}

const FILM_FEATURES: readonly Type[] = [FavoritesModule, FilmsModule, BookmarksModule, RatingsModule, HomeModule];

const adding = (module: DynamicModule, more: readonly (Type | DynamicModule)[]): DynamicModule => ({
  ...module,
  imports: [...(module.imports ?? []), ...more],
});

/** Takes the place of the film services. Without it, their addresses would be silently ignored. */
@Module({})
class WithoutFilmsModule {
  constructor({ replacements, isInMemory }: StoreConnection) {
    // A test's fakes include the film services, whether or not it uses them.
    if (!isInMemory && Object.keys(replacements).length > 0)
      throw new ConfigurationError('TRIPTYCH_SERVICES and hostedServices need the built-in services: remove films: false');
  }
}

function modulesOf({ films = true, features }: GatewayFeatures): readonly (Type | DynamicModule)[] {
  if (films) return [FilmServicesModule, FilmWorkModule, ...(features ?? [...FILM_FEATURES, PrivacyModule])];
  const conflict = FILM_FEATURES.find((module) => features?.includes(module));
  if (conflict) throw new ConfigurationError(`${conflict.name} needs the built-in services: remove films: false`);
  return [WithoutFilmsModule, ...(features ?? [])];
}

/**
 * A complete gateway: the store connection, the services, admission control, authentication and the built-in routes. Import it
 * once, and start the application with `runGateway`.
 */
@Module({})
export class GatewayModule extends PlatformGatewayModule {
  static override forRoot(options: GatewayModuleOptions & GatewayFeatures = {}): DynamicModule {
    return adding(super.forRoot(options), modulesOf(options));
  }

  static override forRootAsync(options: ConfigurableModuleAsyncOptions<GatewayModuleOptions> & GatewayFeatures): DynamicModule {
    return adding(super.forRootAsync(options), modulesOf(options));
  }
}

const servicesOf = ({ films = true }: GatewayFeatures = {}): readonly Type[] =>
  films ? [FilmServicesModule] : [WithoutFilmsModule];

/**
 * Connects a Nest application to a Triptych cluster, and provides the five film services to all of its modules unless `films` is
 * false. It adds no routes, and works on any HTTP platform. `GatewayModule` includes it.
 */
@Module({})
export class TriptychModule extends PlatformTriptychModule {
  static override forRoot(
    options: (TriptychModuleOptions | JoinedOptions | ReplicaOptions) & Pick<GatewayFeatures, 'films'>,
  ): DynamicModule {
    return adding(super.forRoot(options), servicesOf(options));
  }

  static override forRootAsync(
    options: ConfigurableModuleAsyncOptions<TriptychModuleOptions | JoinedOptions | ReplicaOptions> &
      Pick<GatewayFeatures, 'films'>,
  ): DynamicModule {
    return adding(super.forRootAsync(options), servicesOf(options));
  }
}
