import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { overHttp, ServicesModule } from '@triptych-queue/triptych/nest';
import { RecommendationsService } from './recommendations.js';

@Module({
  imports: [
    ServicesModule.forFeature({
      service: RecommendationsService,
      imports: [ConfigModule.forRoot()],
      inject: [ConfigService],
      useFactory: (config: ConfigService) => overHttp(config.getOrThrow<string>('RECOMMENDATIONS_URL')),
    }),
  ],
})
export class RemoteRecommendationsModule {}
