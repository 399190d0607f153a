import { ConfigurableModuleBuilder, type DynamicModule, Global, Module, type Type } from '@nestjs/common';
import { CLUSTER_AGENT } from '@app/cluster-agent';
import { WarmUpPage, WarmUpRoutes } from './process/warm-up.js';
import { BUILT_IN_POLICIES } from './services/film-services.module.js';
import { CONFIGURATION_PROVIDERS, TRIPTYCH_OPTIONS_FACTORY } from '@app/nest/configuration/configuration-providers';
import {
  CONFIGURATION,
  GATEWAY_ACCESS,
  GATEWAY_OPTIONS,
  type GatewayModuleOptions,
  LOGGER,
  SECRETS,
} from '@app/nest/configuration/gateway-options';
import { HealthModule } from '@app/nest/health/health.module';
import { HttpLayerModule } from '@app/nest/http/http-layer.module';
import { PrivacyModule } from '@app/nest/privacy/privacy.module';
import { triptychOfGateway } from './triptych.module.js';
import { BookmarksModule } from './bookmarks/bookmarks.module.js';
import { FavoritesModule } from './favorites/favorites.module.js';
import { FilmsModule } from './films/films.module.js';
import { CIRCUITS, HomeController } from './home/home.controller.js';
import { HomeModule } from './home/home.module.js';
import { RatingsModule } from './ratings/ratings.module.js';

/** Selects the built-in routes that `GatewayModule` serves. */
export interface GatewayFeatures {
  /**
   * The built-in feature modules to serve. Health checks are always served. Default: `FavoritesModule`, `FilmsModule`,
   * `BookmarksModule`, `RatingsModule`, `HomeModule` and `PrivacyModule`, which serves the export and erasure of declared lists too.
   */
  readonly features?: readonly (Type | DynamicModule)[];
}

const FEATURES = [FavoritesModule, FilmsModule, BookmarksModule, RatingsModule, HomeModule, PrivacyModule];

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<GatewayModuleOptions>({
  optionsInjectionToken: GATEWAY_OPTIONS,
})
  .setClassMethodName('forRoot')
  .setExtras<GatewayFeatures>({}, (module, { features = FEATURES }) => ({
    ...module,
    imports: [...(module.imports ?? []), ...features],
  }))
  .build();

/**
 * A complete gateway: the store connection, the services, admission control, authentication and the built-in routes. Import it
 * once, and start the application with `runGateway`.
 */
@Global()
@Module({
  imports: [triptychOfGateway(TRIPTYCH_OPTIONS_FACTORY), HttpLayerModule, HealthModule],
  providers: [
    ...CONFIGURATION_PROVIDERS,
    { provide: WarmUpRoutes, useValue: { favorites: FavoritesModule } },
    { provide: WarmUpPage, useClass: HomeController },
    { provide: BUILT_IN_POLICIES, useValue: CIRCUITS },
  ],
  exports: [
    WarmUpRoutes,
    WarmUpPage,
    BUILT_IN_POLICIES,
    GATEWAY_OPTIONS,
    CONFIGURATION,
    GATEWAY_ACCESS,
    LOGGER,
    SECRETS,
    CLUSTER_AGENT.gateway,
  ],
})
export class GatewayModule extends ConfigurableModuleClass {
  static override forRoot(options: GatewayModuleOptions & GatewayFeatures = {}): DynamicModule {
    return super.forRoot(options);
  }
}
