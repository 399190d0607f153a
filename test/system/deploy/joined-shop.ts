/** An existing Nest application, which compiles against 0.3.0 too. Its argument is the data directory with which it has joined. */
import { Controller, Get, Module, Param, Put } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Context, FavoritesService, RequestContext, TriptychModule } from '@triptych-queue/triptych/nest';
import { map } from 'rxjs';

@Controller()
class ShopController {
  constructor(private readonly favorites: FavoritesService) {}

  @Get(['health/live', 'health/ready'])
  health(): void {}

  @Get('v1/users/:user/favorites')
  page(@Param('user') user: string, @Context() context: RequestContext) {
    return this.favorites
      .page({ user, limit: 500 }, context)
      .pipe(map(({ items }) => ({ items: items.map(({ film }) => ({ filmId: film })) })));
  }

  @Put('v1/users/:user/favorites/:film')
  add(@Param('user') user: string, @Param('film') film: string, @Context() context: RequestContext) {
    return this.favorites.add({ user, film }, context).pipe(map(({ favorite }) => favorite));
  }
}

@Module({ imports: [TriptychModule.forRoot({ data: process.argv[2]! })], controllers: [ShopController] })
class ShopModule {}

const app = await NestFactory.create(ShopModule, new FastifyAdapter());
await app.enableShutdownHooks().listen(process.env['PORT']!, '0.0.0.0');
