/**
 * The favorites API as a Nest team would write it for PostgreSQL. It has no validation, deadlines, circuit breakers or
 * metrics, all of which a Triptych gateway runs.
 *
 * The arguments are `postgres` or `patroni`, the local port that leads to the primary, and optionally the address and the port to
 * listen on. The program prints its own port, and exits when standard input closes.
 */
import 'reflect-metadata';
import { Controller, Get, Module, Param, Put, Query } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { readFilms } from '@app/films';
import { FAILOVER_TIMEOUTS, type Favorite, postgresFavorites } from './postgres-favorites.js';
import { homeController } from './postgres-home.js';

const [database, port, ownAddress = '127.0.0.1', ownPort = '0'] = process.argv.slice(2);
const favorites = postgresFavorites(Number(port), database === 'patroni' ? FAILOVER_TIMEOUTS : {});
const genres = new Map(readFilms().map(({ id, genre }) => [id, genre]));

@Controller('v1/users/:user/favorites')
class FavoritesController {
  @Put(':film')
  async add(@Param('user') user: string, @Param('film') filmId: string): Promise<Favorite> {
    const favorite = { filmId, addedAt: new Date().toISOString(), addedFrom: { zone: 'a', device: null } };
    await favorites.add(user, favorite, genres.get(filmId) ?? null);
    return favorite;
  }

  @Get()
  async list(@Param('user') user: string, @Query('limit') limit: string): Promise<{ items: Favorite[]; nextCursor: null }> {
    return { items: await favorites.list(user, Number(limit)), nextCursor: null };
  }
}

@Module({ controllers: [FavoritesController, homeController(Number(port), readFilms())] })
class PeerModule {}

// During a failover, logging every failed request would take CPU time from the recovery.
const app = await NestFactory.create(PeerModule, new FastifyAdapter(), { logger: database === 'patroni' ? false : ['error'] });
await app.listen(Number(ownPort), ownAddress);
process.stdout.write(`${new URL(await app.getUrl()).port}\n`);
process.stdin.resume().on('end', () => process.exit(0));
