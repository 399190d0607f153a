import { ApolloDriver } from '@nestjs/apollo';
import { Module } from '@nestjs/common';
import { Args, GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { Context, FavoritesService, type RequestContext } from '@triptych-queue/triptych/nest';
import { map } from 'rxjs';

@Resolver()
class FavoritesResolver {
  constructor(private readonly service: FavoritesService) {}

  @Query(() => [String])
  favorites(@Args('user') user: string, @Context() context: RequestContext) {
    return this.service.page({ user, limit: 20 }, context).pipe(map(({ items }) => items.map(({ film }) => film)));
  }
}

@Module({ imports: [GraphQLModule.forRoot({ driver: ApolloDriver, autoSchemaFile: true })], providers: [FavoritesResolver] })
export class FavoritesGraphModule {}
