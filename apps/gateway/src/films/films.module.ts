import { Module } from '@nestjs/common';
import { CatalogService } from './catalog.service.js';
import { FilmsController } from './films.controller.js';
import { GenresController } from './genres.controller.js';

@Module({ controllers: [FilmsController, GenresController], providers: [CatalogService] })
export class FilmsModule {}
