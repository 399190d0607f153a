import { Module } from '@nestjs/common';
import { NodeModule } from '../node/node.module.js';
import { HealthService } from './health.service.js';

@Module({ imports: [NodeModule], providers: [HealthService], exports: [HealthService] })
export class HealthModule {}
