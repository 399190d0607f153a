import { ConfigurableModuleBuilder, type DynamicModule, Global, Module, type Type } from '@nestjs/common';
import { CLUSTER_AGENT } from '@app/cluster-agent';
import { BookmarksModule } from './bookmarks/bookmarks.module.js';
import { CONFIGURATION_PROVIDERS, TRIPTYCH_OPTIONS_FACTORY } from './configuration/configuration-providers.js';
import { CONFIGURATION, GATEWAY_OPTIONS, type GatewayModuleOptions, LOGGER, SECRETS } from './configuration/gateway-options.js';
import { FavoritesModule } from './favorites/favorites.module.js';
import { FilmsModule } from './films/films.module.js';
import { HealthModule } from './health/health.module.js';
import { HomeModule } from './home/home.module.js';
import { HttpLayerModule } from './http/http-layer.module.js';
import { PrivacyModule } from './privacy/privacy.module.js';
import { RatingsModule } from './ratings/ratings.module.js';
import { triptychOfGateway } from './store/triptych.module.js';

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
  providers: [...CONFIGURATION_PROVIDERS],
  exports: [GATEWAY_OPTIONS, CONFIGURATION, LOGGER, SECRETS, CLUSTER_AGENT.gateway],
})
export class GatewayModule extends ConfigurableModuleClass {
  static override forRoot(options: GatewayModuleOptions & GatewayFeatures = {}): DynamicModule {
    return super.forRoot(options);
  }
}
