import { Module } from '@nestjs/common';
import { BackupModule } from '../backup/backup.module.js';
import { MembershipModule } from '../membership/membership.module.js';
import { NodeModule } from '../node/node.module.js';
import { HealthService } from './health.service.js';

@Module({ imports: [NodeModule, MembershipModule, BackupModule], providers: [HealthService], exports: [HealthService] })
export class HealthModule {}
