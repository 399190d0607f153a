import { Module } from '@nestjs/common';
import { MembershipModule } from '../membership/membership.module.js';
import { NodeModule } from '../node/node.module.js';
import { HealthService } from './health.service.js';

@Module({ imports: [NodeModule, MembershipModule], providers: [HealthService], exports: [HealthService] })
export class HealthModule {}
