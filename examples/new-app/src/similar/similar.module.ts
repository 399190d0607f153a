import { Module } from '@nestjs/common';
import { ListsModule, overHttp, ServicesModule } from '@triptych-queue/triptych/nest';
import { NotInterestedService } from './not-interested.js';
import { RecommendationsService } from './recommendations.js';
import { SimilarController } from './similar.controller.js';
import { SimilarService } from './similar.service.js';

@Module({
  imports: [
    ServicesModule.forFeature({
      service: RecommendationsService,
      useValue: overHttp(process.env.RECOMMENDATIONS_URL ?? 'http://127.0.0.1:4000'),
    }),
    ListsModule.forFeature(NotInterestedService),
  ],
  controllers: [SimilarController],
  providers: [SimilarService],
  exports: [SimilarService],
})
export class SimilarModule {}
