import { Module } from '@nestjs/common';
import { GatewayModule } from '@triptych-queue/triptych/nest';
import { BecauseYouLikedModule } from './because-you-liked/because-you-liked.module.js';
import { SimilarModule } from './similar/similar.module.js';

@Module({ imports: [GatewayModule.forRoot(), SimilarModule, BecauseYouLikedModule] })
export class AppModule {}
