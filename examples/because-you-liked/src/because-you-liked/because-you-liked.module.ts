import { Module } from '@nestjs/common';
import { SimilarModule } from '../similar/similar.module.js';
import { BecauseYouLikedController } from './because-you-liked.controller.js';
import { BecauseYouLikedService } from './because-you-liked.service.js';

@Module({ imports: [SimilarModule], controllers: [BecauseYouLikedController], providers: [BecauseYouLikedService] })
export class BecauseYouLikedModule {}
