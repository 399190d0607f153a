import { ConfigurableModuleBuilder, type DynamicModule, Inject, Module, type OnApplicationShutdown } from '@nestjs/common';
import { type CacheOptions, connectCache } from '../adapters/connect-cache.js';
import type { CacheAppOptions } from '../cache-app.js';
import { ZonedCache } from '../zoned-cache.js';

const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN } = new ConfigurableModuleBuilder<CacheOptions>({
  moduleName: 'ZonedCache',
})
  .setClassMethodName('forRoot')
  .setExtras({}, (module) => ({ ...module, global: true }))
  .build();

/** Returns the injection token of the `CacheApp` with this name. */
export const cacheToken = (name: string): symbol => Symbol.for(`triptych.cache.${name}`);

/** Injects a `CacheApp` that `ZonedCacheModule.forFeature` has declared. */
export const InjectCache = (name: string): PropertyDecorator & ParameterDecorator => Inject(cacheToken(name));

/** Holds the providers of one `forFeature` call. */
@Module({})
class ZonedCacheFeatureModule {}

/** `forRoot` provides the `ZonedCache` to all modules. Omit it with `TriptychModule` or `GatewayModule`, which provide their own. */
@Module({ providers: [{ provide: ZonedCache, inject: [MODULE_OPTIONS_TOKEN], useFactory: connectCache }], exports: [ZonedCache] })
export class ZonedCacheModule extends ConfigurableModuleClass implements OnApplicationShutdown {
  constructor(@Inject(ZonedCache) private readonly cache: ZonedCache) {
    super();
  }

  /** Declares applications for the importing module. Declare each one once. */
  static forFeature(...apps: readonly CacheAppOptions<any>[]): DynamicModule {
    const providers = apps.map((options) => ({
      provide: cacheToken(options.name),
      inject: [ZonedCache],
      useFactory: (cache: ZonedCache) => cache.app(options),
    }));
    return { module: ZonedCacheFeatureModule, providers, exports: providers.map(({ provide }) => provide) };
  }

  onApplicationShutdown(): void {
    this.cache.close();
  }
}
