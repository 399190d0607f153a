export { cacheToken, InjectCache, ZonedCacheModule } from './zoned-cache.module.js';
