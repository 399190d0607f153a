import { Module } from '@nestjs/common';
import { GatewayModule } from '@triptych-queue/triptych/nest';
import { SimilarModule } from './similar/similar.module.js';

@Module({ imports: [GatewayModule.forRoot(), SimilarModule] })
export class AppModule {}
