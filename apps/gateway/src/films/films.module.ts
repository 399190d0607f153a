import { Module } from '@nestjs/common';
import { CatalogService } from './catalog.service.js';
import { FilmsController } from './films.controller.js';
import { GenresController } from './genres.controller.js';

/** Serves the routes of the film catalog and its genres. */
@Module({ controllers: [FilmsController, GenresController], providers: [CatalogService] })
export class FilmsModule {}
