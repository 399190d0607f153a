import { Module } from '@nestjs/common';
import { FilmDetailsModule } from '../films/film-details.js';
import { RatingsController } from './ratings.controller.js';

@Module({ imports: [FilmDetailsModule], controllers: [RatingsController] })
export class RatingsModule {}
