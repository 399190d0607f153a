/** What the films add to a running gateway: its copy of the catalog is kept current, and the favorites and home page are warmed up. */
import { Global, Module } from '@nestjs/common';
import { EMPTY } from 'rxjs';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { BUILT_IN_LIST_TABLES, mayUseList } from '@app/contracts';
import { FeatureWork } from '@app/nest/process/background-work';
import { StoreConnection } from '@app/nest/store/store-connection';
import { FavoritesModule } from './favorites/favorites.module.js';
import { warmUpHome } from './home/home-warm-up.js';
import { CIRCUITS, HomeController } from './home/home.controller.js';
import { BUILT_IN_POLICIES, FilmServicesModule, GENRE_OF } from './services/film-services.module.js';
import { ServiceLayer } from './services/service-layer.js';

/** A running gateway finds the genre in its index. Without this genre, every add would rehearse a failed lookup instead. */
@Global()
@Module({
  imports: [FilmServicesModule, FavoritesModule],
  providers: [{ provide: GENRE_OF, useValue: () => 'drama' }],
  exports: [GENRE_OF],
})
class RehearsedFavoritesModule {}

function filmWork(
  layer: ServiceLayer,
  home: HomeController,
  connection: StoreConnection,
  agent: ClusterAgent | null,
): FeatureWork {
  const rights = agent?.replica?.rights;
  const mayReadHome = rights === undefined || BUILT_IN_LIST_TABLES.every((list) => mayUseList(rights, 'read', list));
  return {
    rehearsedList: { routes: { module: RehearsedFavoritesModule }, list: 'favorites', body: '{"device":"tv"}' },
    warmUp$: mayReadHome ? warmUpHome(layer, home, connection.sessionMemory) : EMPTY,
    background$: layer.catalog.following$,
  };
}

@Global()
@Module({
  providers: [
    HomeController,
    {
      provide: FeatureWork,
      inject: [ServiceLayer, HomeController, StoreConnection, CLUSTER_AGENT.gateway],
      useFactory: filmWork,
    },
    { provide: BUILT_IN_POLICIES, useValue: CIRCUITS },
  ],
  exports: [FeatureWork, BUILT_IN_POLICIES],
})
export class FilmWorkModule {}
